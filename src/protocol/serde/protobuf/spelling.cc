#include "serde/protobuf/spelling.h"

#include <algorithm>
#include <charconv>

#include "base/text_file.h"
#include "serde/numbering.h"

namespace moldau::serde::protobuf {
namespace {

// Takes a string, a comment or one character off the front.
std::string_view take_piece(std::string_view& rest) {
  std::size_t size = 1;
  if (rest.starts_with("//")) {
    size = rest.find_first_of("\r\n");
  } else if (rest.starts_with("/*")) {
    size = std::min(rest.find("*/", 2), rest.size()) + 2;
  } else if (rest.front() == '"' || rest.front() == '\'') {
    while (size < rest.size() && rest[size] != rest.front()) size += rest[size] == '\\' ? 2U : 1U;
    ++size;
  }
  const std::string_view piece = rest.substr(0, size);
  rest.remove_prefix(piece.size());
  return piece;
}

// Java reads each escaped byte as one character.
std::string in_utf8(std::string_view quoted) {
  std::string text;
  for (std::string_view rest = quoted; !rest.empty();) {
    const bool escape = rest.front() == '\\';
    unsigned char byte = 0;
    if (escape && rest.size() > 4) std::from_chars(&rest[1], &rest[4], byte, 8);
    const std::string_view taken = rest.substr(0, byte >= 0x80 ? 4 : escape ? 2 : 1);
    if (byte >= 0x80) text += static_cast<char>(byte);
    if (byte < 0x80) text += taken;
    rest.remove_prefix(taken.size());
  }
  return base::is_valid_utf8(text) ? text : std::string(quoted);
}

}  // namespace

std::string with_line_feeds(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::string_view piece = take_piece(text);
    out += piece == "\r" && !text.starts_with('\n') ? "\n" : piece;
  }
  return out;
}

}  // namespace moldau::serde::protobuf

namespace moldau::serde {

std::string respelled(std::string_view text) {
  const bool is_base64 = text.find_first_of(";{") == std::string_view::npos;
  if (is_base64 || (!text.contains('\\') && !text.contains('+'))) return std::string(text);
  std::string out;
  while (!text.empty()) {
    const std::string_view piece = protobuf::take_piece(text);
    if (piece.front() == '"' || piece.front() == '\'') {
      out += protobuf::in_utf8(piece);
    } else if (piece != "+" || (!out.ends_with('e') && !out.ends_with('E'))) {
      out += piece;
    }
  }
  return out;
}

}  // namespace moldau::serde
