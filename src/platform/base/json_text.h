// Writes any bytes as a string of JSON. Any loop.
#pragma once

#include <string>
#include <string_view>

namespace moldau::base {

// With its quotes. A byte that is no part of a UTF-8 character becomes U+FFFD; then the result is
// false.
bool append_json_string(std::string& out, std::string_view bytes);

}  // namespace moldau::base
