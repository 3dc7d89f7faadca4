// Writes any bytes as a string of JSON. Any loop.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace moldau::base {

// Which characters are escaped. The first two go into records and stored schemas, whose bytes must
// not change.
enum class JsonEscapes : std::uint8_t {
  kNeeded,           // those that JSON demands
  kNeededAsNumbers,  // the same, with \u000a for \n, and likewise \r and \t
  kAllControls,      // all of is_control_code(): for terminals, logs and messages
};

// With its quotes. A byte that is no part of a UTF-8 character becomes U+FFFD; then the result is
// false.
bool append_json_string(std::string& out, std::string_view bytes,
                        JsonEscapes escapes = JsonEscapes::kNeeded);

}  // namespace moldau::base
