#include "cmd/moldau/schema/schema_file.h"

#include <iostream>
#include <optional>

#include "base/number_text.h"
#include "base/result.h"
#include "base/text_file.h"
#include "cmd/moldau/common/client_security.h"
#include "serde/schema.h"

namespace moldau::cmd {
namespace {

// In UTF-16 a schema of the largest size takes twice its bytes.
constexpr std::size_t kSchemaInputBytesMax = 4 * serde::kSchemaBytesMax;

std::expected<std::string, std::string> read_schema_text(const std::string& path) {
  const std::string name = path == "-" ? "standard input" : path;
  std::string bytes;
  if (path != "-") bytes = TRY(read_credential_file(path, name));
  for (char c = 0; path == "-" && std::cin.get(c);) {
    if (bytes.size() == kSchemaInputBytesMax) return std::unexpected(name + " is too large");
    bytes += c;
  }
  auto text = base::decode_text_file(bytes);
  if (!text) return std::unexpected(name + " " + text.error());
  if (text->find_first_not_of(" \t\r\n") == std::string::npos) {
    return std::unexpected(name + " is empty");
  }
  // The parsers end a comment only at a line feed.
  for (std::size_t at = text->find('\r'); at != std::string::npos; at = text->find('\r', at + 1)) {
    if ((*text)[at + 1] != '\n') (*text)[at] = '\n';
  }
  return std::move(*text);
}

// Avro's schemas are saved as .json too. {"type":"string"} is one of either format.
std::expected<serde::Format, std::string> format_of_schema(std::string_view path,
                                                           std::string_view text) {
  const std::unexpected<std::string> unknown(
      "cannot tell the schema's format; add --type avro, protobuf or json");
  if (path.ends_with(".avsc")) return serde::Format::kAvro;
  if (path.ends_with(".proto")) return serde::Format::kProtobuf;
  const char first = text[text.find_first_not_of(" \t\r\n")];
  if (first == '"' || first == '[') return serde::Format::kAvro;
  if (first != '{' && !path.ends_with(".json")) {
    if (text.contains("syntax") || text.contains("message")) return serde::Format::kProtobuf;
    return unknown;
  }
  boost::json::error_code malformed;
  const boost::json::value document = boost::json::parse(
      text, malformed, {}, {.max_depth = 4 * serde::kDepthMax, .allow_comments = true});
  if (malformed) {
    // This parser tells the line.
    const auto parsed = serde::parse(serde::Format::kJson, text);
    if (!parsed) return std::unexpected(parsed.error().text());
  }
  const auto* object = document.if_object();
  if (object == nullptr) return unknown;
  const auto* type = object->if_contains("type");
  const auto is = [type](const char* name) { return type != nullptr && *type == name; };
  if (is("record") || is("enum") || is("fixed") || is("map")) return serde::Format::kAvro;
  if (is("object") || object->contains("$schema") || object->contains("properties")) {
    return serde::Format::kJson;
  }
  return unknown;
}

std::expected<boost::json::object, std::string> schema_reference_of(std::string_view text) {
  const std::size_t equals = text.find('=');
  const std::size_t colon = text.rfind(':');
  const std::int32_t version =
      base::parse_integer<std::int32_t>(text.substr(colon + 1)).value_or(0);
  if (equals == 0 || equals == std::string_view::npos || colon == std::string_view::npos ||
      colon <= equals + 1 || version < 1) {
    return std::unexpected("--reference " + std::string(text) +
                           ": write NAME=SUBJECT:VERSION, for example money.proto=money:1");
  }
  return boost::json::object{{"name", text.substr(0, equals)},
                             {"subject", text.substr(equals + 1, colon - equals - 1)},
                             {"version", version}};
}

}  // namespace

void SchemaFile::add_to(CLI::App& command) {
  command.add_option("file", path, "The schema; - for standard input")->required();
  command.add_option("--type", type, "Its format (default: told by the file's name or content)")
      ->transform(CLI::IsMember({"AVRO", "PROTOBUF", "JSON"}, CLI::ignore_case));
  command
      .add_option("--reference", references,
                  "A type, import or $ref that it names, and the schema that has it")
      ->type_name("NAME=SUBJECT:VERSION")
      ->allow_extra_args(false);
  command.add_flag("--normalize", normalize, "Ignore differences that change no meaning");
}

std::expected<boost::json::object, std::string> SchemaFile::body() const {
  boost::json::array named;
  for (const std::string& each : references) named.push_back(TRY(schema_reference_of(each)));
  const std::string text = TRY(read_schema_text(path));
  const std::optional<serde::Format> given = serde::format_named(type);
  const serde::Format format = given ? *given : TRY(format_of_schema(path, text));
  return boost::json::object{
      {"schema", text}, {"schemaType", serde::name_of(format)}, {"references", std::move(named)}};
}

}  // namespace moldau::cmd
