// Puts src/protocol/serde behind lines of JSON, for tests in Python. A request has:
//   format, schema    "AVRO" or "JSON", and the schema's text
//   references        optional: an object from names to texts; each may use those before it
//   writer            optional: a schema's text
//   payloads, values  optional: payloads in base64, and texts of JSON
// The response has `error`, or `text`, `differences`, `decoded` and `encoded`.
#include <iostream>
#include <string>
#include <vector>

#include "base/base64.h"
#include "base/result.h"
#include "serde/internal/json.h"
#include "serde/schema.h"

namespace moldau::serde {
namespace {

std::string member(std::string_view key, std::string_view text) {
  std::string out = "\"" + std::string(key) + "\":";
  json::append_string(out, text);
  return out;
}

template <class Items, class Each>
std::string list(const Items& items, Each each) {
  std::string out;
  for (const auto& item : items) out += (out.empty() ? "{" : ",{") + each(item) + "}";
  return "[" + out + "]";
}

std::string decoded(const Schema& schema, const json::Value& item) {
  const std::string payload = base::from_base64(item.text).value_or("");
  std::string text;
  Result<void> done = schema.validate(base::as_bytes(payload));
  if (done) done = schema.to_json(base::as_bytes(payload), text);
  return done ? member("json", text) : member("error", done.error().text());
}

std::string encoded(const Schema& schema, const json::Value& item) {
  const Result<std::string> payload = schema.from_json(item.text, "");
  return payload ? member("payload", base::to_base64(*payload))
                 : member("error", payload.error().text());
}

Result<std::string> respond(std::string_view line) {
  const json::Document document = TRY(json::Document::parse(line, json::Source::kRecord));
  const auto get = [&document](std::string_view key) {
    const json::Value* value = document.root().find(key);
    return value != nullptr ? *value : json::Value{};
  };
  const Format format = format_named(get("format").text).value_or(Format::kAvro);
  std::vector<Reference> references;
  for (const json::Value& item : get("references").items) {
    SchemaPtr schema = TRY(parse(format, item.text, references));
    references.push_back({std::string(item.key), std::move(schema)});
  }
  const SchemaPtr schema = TRY(parse(format, get("schema").text, references));
  std::vector<Error> differences;
  if (!get("writer").text.empty()) {
    const SchemaPtr writer = TRY(parse(format, get("writer").text, references));
    differences = schema->cannot_read(*writer);
  }
  return member("text", schema->text(TextForm::kCanonical)) + ",\"differences\":" +
         list(differences, [](const Error& error) { return member("error", error.text()); }) +
         ",\"decoded\":" +
         list(get("payloads").items, [&](const auto& item) { return decoded(*schema, item); }) +
         ",\"encoded\":" +
         list(get("values").items, [&](const auto& item) { return encoded(*schema, item); });
}

}  // namespace
}  // namespace moldau::serde

int main() {
  for (std::string line; std::getline(std::cin, line);) {
    const auto response = moldau::serde::respond(line);
    std::cout << '{'
              << (response ? *response : moldau::serde::member("error", response.error().text()))
              << '}' << std::endl;
  }
}
