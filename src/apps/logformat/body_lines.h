// Cuts the body of an HTTP request into the values of records.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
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

struct BodyRules {
  BodyKind kind = BodyKind::kJsonLines;
  std::size_t value_bytes_max = 0;
  // An odd line is one that is too large, or no JSON where it must be. It refuses the body unless
  // it is kept: as the message of a log line, or of as many as it needs.
  bool keeps_odd = false;
  std::size_t wrapped_bytes_max = 0;  // of all those log lines together
  std::size_t records_max = kBodyRecordsMax;
};

struct BodyValues {
  std::vector<std::string_view> values;  // parts of the body, or of `wrapped`
  std::vector<std::unique_ptr<std::string>> wrapped;
  std::size_t wrapped_bytes = 0;
  std::size_t odd_lines = 0;
  std::string first_odd;  // a sentence that names the line
};

// A line's end, LF or CRLF, and a byte order mark in front of text or JSON are no part of a value.
[[nodiscard]] std::expected<BodyValues, BodyProblem> split_body(std::string_view body,
                                                                const BodyRules& rules);

}  // namespace moldau::logformat
