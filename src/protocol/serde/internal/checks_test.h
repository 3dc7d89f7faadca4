// What the tests of Avro and of JSON Schema share.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "base/assert.h"
#include "serde/schema.h"

namespace moldau::serde::checks {

inline SchemaPtr parsed(Format format, std::string_view text,
                        std::vector<Reference> references = {}) {
  auto schema = parse(format, text, references);
  EXPECT_TRUE(schema) << schema.error().text() << " in " << text.substr(0, 200);
  ASSERT(schema.has_value());
  return *schema;
}

template <class T>
std::string error_of(const Result<T>& result) {
  return result ? "" : result.error().text();
}

// The first reason why the reader cannot read; empty if it can.
inline std::string verdict(const SchemaPtr& reader, const SchemaPtr& writer) {
  const std::vector<Error> errors = reader->cannot_read(*writer);
  return errors.empty() ? "" : errors[0].text();
}

inline std::string times(std::size_t count, std::string_view text) {
  std::string all;
  for (std::size_t i = 0; i < count; ++i) all += text;
  return all;
}

// An empty part expects an empty text.
inline testing::AssertionResult says(const std::string& text, std::string_view part) {
  if (part.empty() ? text.empty() : text.contains(part)) return testing::AssertionSuccess();
  return testing::AssertionFailure() << "got: " << text << "\nexpected: " << part;
}

}  // namespace moldau::serde::checks
