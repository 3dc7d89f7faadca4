// Cuts the body of an HTTP request into the values of records.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "logformat/json_fields.h"

namespace moldau::logformat {

inline constexpr std::size_t kBodyRecordsMax = 1'000'000;

enum class BodyKind : std::uint8_t {
  kJsonLines,  // each line is JSON; blank ones are passed over
  kTextLines,
  kJson,  // one document
  kBinary,
};

struct BodyProblem {
  bool too_large = false;  // else it is malformed
  std::string sentence;    // it names the line
};

// The values are parts of the body. A line's end, LF or CRLF, and a byte order mark in front of
// text or JSON are no part of them.
[[nodiscard]] std::expected<std::vector<std::string_view>, BodyProblem> split_body(
    std::string_view body, BodyKind kind, std::size_t value_bytes_max);

}  // namespace moldau::logformat
