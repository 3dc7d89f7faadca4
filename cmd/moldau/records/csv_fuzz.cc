// Feeds arbitrary bytes to the reader of CSV, whole and in pieces, without a schema and with one
// of each format. The first byte chooses the options and the size of the pieces. Each input is read
// with no dialect, and with one that its size chooses.
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/utf8.h"
#include "cmd/moldau/records/csv_likeness.h"
#include "cmd/moldau/records/csv_reader.h"

namespace moldau::cmd::csv {
namespace {

serde::SchemaPtr fuzzed_schema(serde::Format format, std::string_view text) {
  const auto schema = serde::parse(format, text);
  ASSERT(schema.has_value());
  return *schema;
}

// The records, the warnings and the error. `judge` must take each value.
std::vector<std::string> results_of(std::string_view text, std::size_t piece_bytes,
                                    const ReaderOptions& options, const serde::Schema& judge) {
  std::vector<std::string> results;
  Reader reader(options);
  for (bool is_last = false; !is_last;) {
    const std::string_view piece = text.substr(0, piece_bytes);
    text.remove_prefix(piece.size());
    reader.append(piece);
    is_last = piece.empty();
    if (is_last) reader.finish();
    for (;;) {
      const auto next = reader.next();
      for (const Warning& one : reader.take_warnings()) results.push_back(one.place + one.text);
      if (!next) {
        ASSERT(next.error().starts_with("input, line "));
        results.push_back(next.error());
        return results;
      }
      const std::optional<Record> record = *next;
      if (!record) break;
      ASSERT(judge.from_json(record->value, "").has_value());
      results.push_back(
          reader.place().append(record->key.value_or("no key")).append(record->value));
    }
  }
  return results;
}

void fuzz_csv(unsigned choice, std::string_view bytes) {
  const std::string text = base::with_valid_utf8(bytes);
  static const std::array<serde::SchemaPtr, 4> kSchemas = {
      fuzzed_schema(serde::Format::kJson, R"({"type":"object"})"),
      fuzzed_schema(serde::Format::kAvro, R"({"type":"record","name":"R","fields":[
          {"name":"a","type":"long","default":0},
          {"name":"b","type":["null","float","boolean"],"default":null},
          {"name":"c","type":{"type":"int","logicalType":"date"},"default":0},
          {"name":"d","type":{"type":"long","logicalType":"timestamp-micros"},"default":0}]})"),
      fuzzed_schema(serde::Format::kProtobuf,
                    R"(syntax = "proto3"; message R { int64 a = 1; double b = 2; bool c = 3; })"),
      fuzzed_schema(serde::Format::kJson,
                    R"({"properties":{"a":{"type":"integer"},"b":{"type":"string"}}})")};
  const serde::Schema& judge = *kSchemas[choice % 4];
  ReaderOptions options{.name = "input"};
  if (choice % 4 != 0) options.value.schema = &judge;
  if ((choice & 4U) != 0) options.key_column = "a";
  if ((choice & 8U) != 0) options.key.schema = &judge;
  // A row that is not whole is split again with each piece, so long inputs get larger pieces.
  const std::size_t piece_bytes = 1 + choice / 16 + text.size() / 32;
  for (const Dialect dialect :
       {Dialect::kUnknown, kDialects.at(text.size() % kDialects.size()).second}) {
    options.dialect = dialect;
    ASSERT(results_of(text, text.size(), options, judge) ==
           results_of(text, piece_bytes, options, judge));
  }
  Likeness likeness({.path = "input", .key_separator = ","});
  static_cast<void>(likeness.shows_in(text));
}

}  // namespace
}  // namespace moldau::cmd::csv

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  moldau::cmd::csv::fuzz_csv(data[0],
                             moldau::base::as_text(std::as_bytes(std::span(data + 1, size - 1))));
  return 0;
}
