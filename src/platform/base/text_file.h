// Turns the bytes of a user's file into text. A file is UTF-8, or UTF-16 with a byte order mark.
// Any other is refused, since its bytes do not tell one code page from another, and a wrong guess
// would garble names. Line ends are left as they are. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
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

// What a reader demands of its input, besides that UTF-16 behind a mark is whole. UTF-16 without a
// mark is often valid UTF-8, and only its zero bytes give it away.
enum class TextRule : std::uint8_t {
  kAnyBytes,
  kAnyBytesButZeroInFirstLine,
  kUtf8,
  kNoZeroInFirstLine,  // and UTF-8
  kNoZero,             // and UTF-8
};

// Decodes input that arrives in pieces of any size.
class TextDecoder {
 public:
  explicit TextDecoder(TextRule rule) : rule_(rule) {}

  // Appends the piece to `text` as UTF-8, without the mark. An error ends the input, and `text`
  // then has all that precedes the fault. It is a clause that follows the file's name, and names
  // the line, the cause and the conversion.
  [[nodiscard]] std::expected<void, std::string> append(std::string_view bytes, bool is_last,
                                                        std::string& text);
  // Whether all further pieces would be appended as they are.
  [[nodiscard]] bool passes_bytes() const {
    return (rule_ == TextRule::kAnyBytes ||
            (rule_ == TextRule::kAnyBytesButZeroInFirstLine && line_feeds_ > 0)) &&
           (encoding_ == TextEncoding::kBytes || encoding_ == TextEncoding::kUtf8);
  }

 private:
  [[nodiscard]] bool is_utf16() const {
    return encoding_ == TextEncoding::kUtf16Little || encoding_ == TextEncoding::kUtf16Big;
  }
  [[nodiscard]] std::size_t find_refused_zero(std::string_view fresh) const;
  [[nodiscard]] std::string fault(bool is_zero) const;

  TextRule rule_;
  std::optional<TextEncoding> encoding_;  // once the first bytes have come
  std::string pending_;                   // a part of the mark or of a character
  std::uint64_t line_feeds_ = 0;
  std::uint64_t returns_ = 0;  // CRs, which end the lines of a file without LF
};

// A whole file. The error is that of TextDecoder.
[[nodiscard]] std::expected<std::string, std::string> decode_text_file(
    std::string_view bytes, TextRule rule = TextRule::kNoZero);
// The same, but a file without a mark that is not UTF-8 is Latin-1, as Kafka reads it.
[[nodiscard]] std::expected<std::string, std::string> decode_properties_file(
    std::string_view bytes);

}  // namespace moldau::base
