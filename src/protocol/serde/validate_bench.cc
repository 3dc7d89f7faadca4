// Prints how many MB of records a second of CPU validates, for Avro and for JSON Schema.
#include <cstdio>
#include <ctime>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/core.h>

#include "base/assert.h"
#include "base/rng.h"
#include "serde/schema.h"

namespace {

using namespace moldau;

constexpr std::string_view kAvro = R"({"type":"record","name":"Bet","fields":[
  {"name":"id","type":"long"}, {"name":"player","type":"string"},
  {"name":"state","type":{"type":"enum","name":"State","symbols":["OPEN","WON"]}},
  {"name":"note","type":["null","string"]},
  {"name":"legs","type":{"type":"array","items":{"type":"record","name":"Leg","fields":[
    {"name":"market","type":"int"}, {"name":"odds","type":"double"}]}}}]})";

constexpr std::string_view kJson = R"({"type":"object","required":["id","player"],"properties":{
  "id":{"type":"integer"}, "player":{"type":"string"}, "state":{"enum":["OPEN","WON"]},
  "note":{"type":["null","string"]},
  "legs":{"type":"array","items":{"type":"object","properties":{
    "market":{"type":"integer"}, "odds":{"type":"number"}}}}}})";

// Records differ, so that the processor cannot learn their branches.
std::string some_bet(base::Rng& rng, std::size_t note_bytes) {
  std::string legs;
  for (std::uint64_t i = rng.below(4); i < 4; ++i) {
    legs +=
        fmt::format(R"({}{{"market":{},"odds":1.5}})", legs.empty() ? "" : ",", rng.below(20'000));
  }
  const std::string note = '"' + std::string(rng.below(2 * note_bytes), 'n') + '"';
  return fmt::format(R"({{"id":{},"player":"player-{}","state":"WON","note":{},"legs":[{}]}})",
                     rng.below(1ULL << 40), rng.below(200'000), rng.chance(1, 4) ? "null" : note,
                     legs);
}

void measure(serde::Format format, std::string_view text, std::size_t note_bytes) {
  const serde::SchemaPtr schema = serde::parse(format, text).value_or(nullptr);
  base::Rng rng(1);
  std::vector<std::string> payloads(10'000);
  for (std::string& payload : payloads) {
    payload = schema->from_json(some_bet(rng, note_bytes), "").value_or("");
  }
  double bytes = 0;
  double records = 0;
  const std::clock_t start = std::clock();
  while (std::clock() - start < CLOCKS_PER_SEC / 2) {
    for (const std::string& payload : payloads) {
      ASSERT(schema->validate(base::as_bytes(payload)).has_value());
      bytes += static_cast<double>(payload.size());
      ++records;
    }
  }
  const double seconds = static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC;
  std::printf("%-6s %14.0f %12.0f %8.0f\n", std::string(serde::name_of(format)).c_str(),
              bytes / records, seconds / records * 1e9, bytes / seconds / 1e6);
}

}  // namespace

int main() {
  std::printf("%-6s %14s %12s %8s\n", "format", "bytes a record", "ns a record", "MB/s");
  for (const std::size_t note_bytes : {10U, 200U}) {
    measure(serde::Format::kAvro, kAvro, note_bytes);
    measure(serde::Format::kJson, kJson, note_bytes);
  }
}
