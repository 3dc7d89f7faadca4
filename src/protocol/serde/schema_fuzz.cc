// Feeds Avro and JSON Schema with three lines: a schema, another schema, and a record, which is
// tried as a payload and as JSON.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <ranges>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "serde/connect_json.h"
#include "serde/internal/json.h"
#include "serde/reading.h"
#include "serde/schema.h"

namespace moldau::serde {
namespace {

std::string_view take_line(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(line.size() + 1, text.size()));
  return line;
}

void try_record(const Schema& schema, std::string_view record) {
  std::string text;
  const bool is_valid = schema.validate(base::as_bytes(record)).has_value();
  const bool is_printed = schema.to_json(base::as_bytes(record), text).has_value();
  ASSERT(is_printed || (!is_valid && text.empty()));
  if (is_printed) ASSERT(json::Document::parse(text, json::Source::kSchema).has_value());
  if (const auto payload = schema.from_json(record, "")) {
    ASSERT(schema.format() == Format::kJson || schema.validate(base::as_bytes(*payload)));
  }
  static_cast<void>(schema.record_name(base::as_bytes(record)).has_value());
}

// The query names nothing, and then every string of the schema.
void try_reading(const Schema& written, const Schema& latest, std::string_view record) {
  const std::string payload = written.from_json(record, "").value_or(std::string(record));
  Reading all;
  const std::string source = latest.text(TextForm::kCanonical);
  for (const auto word : std::views::split(source, '"')) {
    all.steps.emplace("", *all.names.emplace(word.begin(), word.end()).first);
  }
  // Without steps, no name counts as a member of a time or a decimal.
  for (Reading reading : {Reading(), all, Reading{.names = all.names, .marks_times = true}}) {
    std::string text;
    if (!written.reader(latest, reading)(base::as_bytes(payload), text)) continue;
    ASSERT(text.size() > json::kValuesMax || json::Document::parse(text, json::Source::kSchema));
  }
}

void try_copy(const Schema& schema, std::string_view record) {
  // A default may pad a decimal, whose copy is an equal number in fewer bytes.
  const std::string source = schema.text(TextForm::kCanonical);
  if (source.contains("default") && source.contains("decimal")) return;
  const auto payload = schema.from_json(record, "");
  std::string text;
  if (!payload || !schema.to_json(base::as_bytes(*payload), text)) return;
  // A limit may refuse it, and a NaN has many encodings.
  const auto copy = schema.from_json(text, "");
  ASSERT(!copy || *copy == *payload || text.contains("NaN"));
}

void try_connect_json(std::string_view text) {
  Reading reading{.marks_times = true};
  for (const auto word : std::views::split(text, '"'))
    reading.names.emplace(word.begin(), word.end());
  const std::string read = read_connect_json(text, reading).json;
  ASSERT(read.empty() || json::Document::parse(read, json::Source::kSchema));
}

void try_format(Format format, std::string_view text) {
  const auto schema = parse(format, take_line(text));
  if (!schema) return;
  for (const TextForm form : {TextForm::kCanonical, TextForm::kNormalized}) {
    const std::string printed = (*schema)->text(form);
    const auto again = parse(format, printed);
    ASSERT(again.has_value());
    ASSERT((*again)->text(form) == printed);
  }
  const Reference reference{.name = "r", .schema = *schema};
  if (const auto other = parse(format, take_line(text), {&reference, 1})) {
    static_cast<void>((*other)->cannot_read(**schema).size());
    static_cast<void>((*schema)->cannot_read(**other).size());
    try_reading(**schema, **other, text);
    try_reading(**other, **schema, text);
  }
  static_cast<void>((*schema)->text(TextForm::kIdentity));
  static_cast<void>((*schema)->unchecked());
  try_record(**schema, text);
  try_reading(**schema, **schema, text);
  if (format == Format::kAvro) try_copy(**schema, text);
}

}  // namespace
}  // namespace moldau::serde

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace moldau;
  const std::string_view text = base::as_text(std::as_bytes(std::span(data, size)));
  serde::try_format(serde::Format::kAvro, text);
  serde::try_format(serde::Format::kJson, text);
  // So that the first line's subschemas have to say what they have evaluated.
  serde::try_format(serde::Format::kJson,
                    R"({"unevaluatedProperties":false,"unevaluatedItems":false,"anyOf":[)" +
                        std::string(text).insert(std::min(text.find('\n'), text.size()), "]}"));
  serde::try_connect_json(text);
  return 0;
}
