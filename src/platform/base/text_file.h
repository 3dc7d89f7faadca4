// Text files as editors and shells save them, turned into UTF-8: with a byte order mark, as UTF-16
// (Windows PowerShell's `>`), or as Latin-1. Line ends are left as they are. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace moldau::base {

enum class TextEncoding : std::uint8_t { kBytes, kUtf8, kUtf16Little, kUtf16Big, kUtf32 };

struct ByteOrderMark {
  TextEncoding encoding = TextEncoding::kBytes;  // kBytes: the text has no mark
  std::size_t bytes = 0;                         // of the mark
};
inline constexpr std::size_t kByteOrderMarkBytesMax = 4;

// `start` is the first kByteOrderMarkBytesMax bytes of a file, or the whole of a shorter one.
[[nodiscard]] ByteOrderMark byte_order_mark(std::string_view start);

// Converts UTF-16 that arrives in pieces of any size. A lone surrogate becomes U+FFFD.
class Utf16Decoder {
 public:
  explicit Utf16Decoder(TextEncoding encoding) : big_(encoding == TextEncoding::kUtf16Big) {}

  void append(std::string_view bytes, std::string& utf8);
  // Call at the end of the input. False when the input ends inside a character.
  [[nodiscard]] bool complete() const { return !has_byte_ && high_ == 0; }

 private:
  void append_unit(std::uint32_t unit, std::string& utf8);

  bool big_;
  bool has_byte_ = false;
  std::uint32_t byte_ = 0;  // the first half of a code unit
  std::uint32_t high_ = 0;  // a high surrogate that waits for the low one
};

// A whole file of settings or names as valid UTF-8, without its mark. A file without a mark is
// UTF-16 if its first two characters look so, UTF-8 if it is valid, else Latin-1. The error is a
// clause that follows the file's name.
[[nodiscard]] std::expected<std::string, std::string> decode_text_file(std::string_view bytes);

void append_utf8(std::string& text, std::uint32_t code_point);
[[nodiscard]] bool is_valid_utf8(std::string_view text);
[[nodiscard]] std::string latin1_to_utf8(std::string_view bytes);

}  // namespace moldau::base
