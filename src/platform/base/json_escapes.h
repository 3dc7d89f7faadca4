// What the escapes of JSON mean, so that a search or a name does not depend on how a writer spelled
// a string. Any loop.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace moldau::base {

// Resolves each escape in the text, which is the inside of a string or a whole document. Half of a
// surrogate pair becomes U+FFFD. A backslash that begins no escape stays.
void append_json_unescaped(std::string& out, std::string_view text);
// The same for the one escape that the text begins with. Yields how many of its bytes were used.
std::size_t append_json_escape(std::string& out, std::string_view text);

}  // namespace moldau::base
