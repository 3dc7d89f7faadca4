// Puts src/protocol/serde behind lines of JSON, for tests in Python. A request has:
//   format, schema    "AVRO", "PROTOBUF" or "JSON", and the schema's text
//   references        an object from names to texts; each may use those before it
//   writer            a schema's text, or ""
//   payloads, values  payloads in base64, and texts of JSON, each alone or with a message's name
// The response has `error`, or the schema's texts, `differences`, `decoded` and `encoded`.
#include <cstdio>
#include <string>
#include <vector>

#include <boost/json.hpp>

#include "base/base64.h"
#include "base/result.h"
#include "serde/numbering.h"
#include "serde/reading.h"
#include "serde/schema.h"

namespace moldau::serde {
namespace {

namespace json = boost::json;

json::object failure(const Error& error) { return {{"error", error.text()}}; }

json::object decoded(const Schema& schema, const json::value& in_base64) {
  const std::string payload = base::from_base64(in_base64.as_string()).value_or("");
  std::string text;
  Result<void> done = schema.validate(base::as_bytes(payload));
  if (done) done = schema.to_json(base::as_bytes(payload), text);
  return done ? json::object{{"json", text}} : failure(done.error());
}

json::object encoded(const Schema& schema, const json::value& value) {
  const Result<std::string> payload =
      value.is_array() ? schema.from_json(value.at(0).as_string(), value.at(1).as_string())
                       : schema.from_json(value.as_string(), "");
  return payload ? json::object{{"payload", base::to_base64(*payload)}} : failure(payload.error());
}

Result<json::object> respond(const json::value& request) {
  const Format format = format_named(request.at("format").as_string()).value_or(Format::kAvro);
  std::vector<Reference> references;
  for (const auto& item : request.at("references").as_object()) {
    SchemaPtr schema = TRY(parse(format, item.value().as_string(), references));
    references.push_back({item.key(), std::move(schema)});
  }
  const SchemaPtr schema = TRY(parse(format, request.at("schema").as_string(), references));
  if (!schema->missing().empty()) return failure({.message = "A $ref leads to no reference."});
  json::array differences;
  json::array read;  // the payloads as those of the writer
  bool finds_writer = false;
  if (const json::string& text = request.at("writer").as_string(); !text.empty()) {
    const SchemaPtr writer = TRY(parse(format, text, references));
    Reading reading;
    const Reader reader = writer->reader(*schema, reading);
    for (const json::value& item : request.at("payloads").as_array()) {
      const std::string payload = base::from_base64(item.as_string()).value_or("");
      std::string out;
      if (reader(base::as_bytes(payload), out)) read.emplace_back(out);
    }
    finds_writer = numbering_fit({schema.get()}, *writer) != NumberingFit::kNone;
    for (const Error& error : schema->cannot_read(*writer)) differences.push_back(failure(error));
  }
  const auto each = [&](std::string_view key, auto convert) {
    json::array results;
    for (const json::value& item : request.at(key).as_array()) {
      results.push_back(convert(*schema, item));
    }
    return results;
  };
  return json::object{{"text", schema->text(TextForm::kCanonical)},
                      {"stored", text_for_new_id({schema.get()}, TextForm::kCanonical)},
                      {"served", text_with_places(schema->text(TextForm::kCanonical))},
                      {"serialized", schema->text(TextForm::kSerialized)},
                      {"identity", schema->text(TextForm::kIdentity)},
                      {"finds_writer", finds_writer},
                      {"differences", differences},
                      {"read", read},
                      {"normalized", schema->text(TextForm::kNormalized)},
                      {"decoded", each("payloads", decoded)},
                      {"encoded", each("values", encoded)}};
}

}  // namespace
}  // namespace moldau::serde

int main() {
  using namespace moldau::serde;
  char* line = nullptr;
  std::size_t capacity = 0;
  while (getline(&line, &capacity, stdin) > 0) {
    const auto response = respond(json::parse(line));
    std::puts(json::serialize(response ? *response : failure(response.error())).c_str());
    std::fflush(stdout);
  }
}
