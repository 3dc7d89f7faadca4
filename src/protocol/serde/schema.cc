#include "serde/schema.h"

#include <utility>

#include <fmt/core.h>

#include "serde/internal/formats.h"

namespace moldau::serde {

std::string_view name_of(Format format) {
  switch (format) {
    case Format::kAvro:
      return "AVRO";
    case Format::kProtobuf:
      return "PROTOBUF";
    case Format::kJson:
      return "JSON";
  }
  std::unreachable();
}

std::optional<Format> format_named(std::string_view name) {
  for (const Format format : {Format::kAvro, Format::kProtobuf, Format::kJson}) {
    if (name_of(format) == name) return format;
  }
  return std::nullopt;
}

std::string Error::text() const { return path.empty() ? message : path + ": " + message; }

Result<SchemaPtr> parse(Format format, std::string_view text,
                        std::span<const Reference> references) {
  if (text.size() > kSchemaBytesMax) {
    return std::unexpected(
        Error{.message = fmt::format("The schema has {} bytes, and the limit is {}. Split it into "
                                     "schemas that refer to each other.",
                                     text.size(), kSchemaBytesMax)});
  }
  for (const Reference& reference : references) {
    if (reference.schema->format() == format) continue;
    return std::unexpected(
        Error{.message = fmt::format("The reference {} is of type {}, and the schema of type {}.",
                                     reference.name, name_of(reference.schema->format()),
                                     name_of(format))});
  }
  switch (format) {
    case Format::kAvro:
      return internal::parse_avro(text, references);
    case Format::kProtobuf:
      return internal::parse_protobuf(text, references);
    case Format::kJson:
      return internal::parse_json_schema(text, references);
  }
  std::unreachable();
}

}  // namespace moldau::serde
