// Changes the text of a .proto file without parsing it. serde::respelled() is here too.
#pragma once

#include <string>
#include <string_view>

namespace moldau::serde::protobuf {

// Replaces each CR that ends a line by itself with LF; CR LF stays as it is. libprotobuf ends a
// comment only at LF, so in a file with CR alone it would skip all that follows a comment.
[[nodiscard]] std::string with_line_feeds(std::string_view text);

}  // namespace moldau::serde::protobuf
