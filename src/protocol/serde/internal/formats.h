// The parser of each format. parse() has checked the text's size, and that references have the
// same format.
#pragma once

#include <span>
#include <string_view>

#include "serde/schema.h"

namespace moldau::serde::internal {

Result<SchemaPtr> parse_avro(std::string_view text, std::span<const Reference> references);
Result<SchemaPtr> parse_protobuf(std::string_view text, std::span<const Reference> references);
Result<SchemaPtr> parse_json_schema(std::string_view text, std::span<const Reference> references);

}  // namespace moldau::serde::internal
