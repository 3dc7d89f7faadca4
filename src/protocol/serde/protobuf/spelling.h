// Changes the text of a .proto file without parsing it. serde::respelled() is here too.
#pragma once

#include <string>
#include <string_view>

namespace moldau::serde::protobuf {

// Returns the text with LF as its line ends. libprotobuf ends a comment only at LF, so in a file
// with CR it would skip all that follows a comment.
[[nodiscard]] std::string with_line_feeds(std::string_view text);

}  // namespace moldau::serde::protobuf
