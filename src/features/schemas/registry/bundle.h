// A bundle is a schema with its subjects and all that it refers to, in one response. Brokers ask
// for it to check records. Any thread.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "registry/state.h"
#include "serde/framing.h"
#include "serde/schema.h"

namespace moldau::registry {

[[nodiscard]] std::string bundle_target(const serde::SchemaName& name);
[[nodiscard]] std::string bundle_of(const State& state, const Stored& stored,
                                    const std::vector<Place>& places);

struct Bundle {
  serde::Result<serde::SchemaPtr> schema;
  std::vector<std::string> subjects;  // sorted; with a version that is not deleted
  std::size_t heap_bytes = 0;
};

// Parses the schemas, which can take long.
[[nodiscard]] Bundle parse_bundle(std::string_view body);

}  // namespace moldau::registry
