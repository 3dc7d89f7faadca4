// Avro's logical types as readable JSON, and back.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "serde/avro/model.h"

namespace moldau::serde::avro {

// The time to print a decimal grows with the square of its length.
inline constexpr int kPrecisionMax = 1000;
inline constexpr std::size_t kDecimalBytesMax = 416;

// A logical type that is unknown or does not fit is ignored, as the specification demands. The
// error tells of one that is known and broken.
[[nodiscard]] Result<void> read_logical(Type& type);
// Fails for a logical type that stands on the field and is meant for its type.
[[nodiscard]] Result<void> check_logical_place(const Field& field);

// An int or a long. A time that ISO 8601 cannot write with a year of four digits stays a number.
void append_integer(std::string& out, const Type& type, std::int64_t value);
// Nothing if the text is no such time, or is more precise than the type.
[[nodiscard]] std::optional<std::int64_t> parse_time(const Type& type, std::string_view text);
// Of a number, or of a time as text.
[[nodiscard]] std::optional<std::int64_t> parse_integer(const Type& type, const json::Value& value);
// A sentence, if this number of a date or a timestamp is clearly one in another unit.
[[nodiscard]] std::optional<std::string> wrong_unit(const Type& type, std::int64_t number);

// A value of bytes or of a fixed; base64 without a logical type.
void append_binary(std::string& out, const Type& type, std::string_view bytes);
[[nodiscard]] Result<std::string> parse_binary(const Type& type, const json::Value& value);

}  // namespace moldau::serde::avro
