#include "base/text_file.h"

#include <utility>

#include "base/utf8.h"

namespace moldau::base {
namespace {

// Settings and names begin with ASCII, which has a zero in every second byte of UTF-16.
TextEncoding guess_utf16(std::string_view bytes) {
  if (bytes.size() < 4) return TextEncoding::kBytes;
  const auto zero = [&](std::size_t at) { return bytes[at] == '\0'; };
  if (!zero(0) && zero(1) && !zero(2) && zero(3)) return TextEncoding::kUtf16Little;
  if (zero(0) && !zero(1) && zero(2) && !zero(3)) return TextEncoding::kUtf16Big;
  return TextEncoding::kBytes;
}

}  // namespace

ByteOrderMark byte_order_mark(std::string_view start) {
  using namespace std::string_view_literals;
  if (start.starts_with("\xff\xfe\0\0"sv) || start.starts_with("\0\0\xfe\xff"sv)) {
    return {.encoding = TextEncoding::kUtf32, .bytes = 4};
  }
  if (start.starts_with("\xef\xbb\xbf")) return {.encoding = TextEncoding::kUtf8, .bytes = 3};
  if (start.starts_with("\xff\xfe")) return {.encoding = TextEncoding::kUtf16Little, .bytes = 2};
  if (start.starts_with("\xfe\xff")) return {.encoding = TextEncoding::kUtf16Big, .bytes = 2};
  return {};
}

void Utf16Decoder::append(std::string_view bytes, std::string& utf8) {
  for (const char c : bytes) {
    const std::uint32_t byte = static_cast<unsigned char>(c);
    has_byte_ = !has_byte_;
    if (has_byte_) {
      byte_ = byte;
    } else {
      append_unit(big_ ? (byte_ << 8U) | byte : (byte << 8U) | byte_, utf8);
    }
  }
}

void Utf16Decoder::append_unit(std::uint32_t unit, std::string& utf8) {
  const bool is_high = unit >= 0xd800 && unit < 0xdc00;
  const bool is_low = unit >= 0xdc00 && unit < 0xe000;
  const std::uint32_t high = std::exchange(high_, is_high ? unit : 0);
  if (high != 0 && is_low) {
    append_utf8(utf8, 0x10000 + ((high - 0xd800) << 10U) + (unit - 0xdc00));
    return;
  }
  if (high != 0 || is_low) utf8 += kUtf8Replacement;
  if (!is_high && !is_low) append_utf8(utf8, unit);
}

std::expected<std::string, std::string> decode_text_file(std::string_view bytes) {
  const ByteOrderMark mark = byte_order_mark(bytes);
  const TextEncoding encoding = mark.bytes > 0 ? mark.encoding : guess_utf16(bytes);
  bytes.remove_prefix(mark.bytes);
  if (encoding == TextEncoding::kUtf32) return std::unexpected("is UTF-32; save it as UTF-8");
  if (encoding == TextEncoding::kBytes || encoding == TextEncoding::kUtf8) {
    if (is_valid_utf8(bytes)) return std::string(bytes);
    if (encoding == TextEncoding::kBytes) return latin1_to_utf8(bytes);
    return std::unexpected("is marked as UTF-8 but holds other bytes; save it as UTF-8");
  }
  Utf16Decoder decoder(encoding);
  std::string text;
  decoder.append(bytes, text);
  if (decoder.complete()) return text;
  return std::unexpected("is UTF-16 and ends inside a character; save it as UTF-8");
}

void append_utf8(std::string& text, std::uint32_t code_point) {
  const auto add = [&](std::uint32_t byte) { text.push_back(static_cast<char>(byte)); };
  const auto add_bits = [&](unsigned shift) { add(0x80U | ((code_point >> shift) & 0x3fU)); };
  if (code_point < 0x80) {
    add(code_point);
    return;
  }
  if (code_point < 0x800) {
    add(0xc0U | (code_point >> 6U));
  } else if (code_point < 0x10000) {
    add(0xe0U | (code_point >> 12U));
    add_bits(6);
  } else {
    add(0xf0U | (code_point >> 18U));
    add_bits(12);
    add_bits(6);
  }
  add_bits(0);
}

bool is_valid_utf8(std::string_view text) {
  // Most text is ASCII, and the compiler turns this loop into a few vector instructions.
  unsigned char bits = 0;
  for (const char c : text) bits |= static_cast<unsigned char>(c);
  if (bits < 0x80) return true;
  while (!text.empty()) {
    const std::size_t bytes = utf8_character_bytes(text);
    if (bytes == 0) return false;
    text.remove_prefix(bytes);
  }
  return true;
}

std::string latin1_to_utf8(std::string_view bytes) {
  std::string text;
  for (const char c : bytes) append_utf8(text, static_cast<unsigned char>(c));
  return text;
}

}  // namespace moldau::base
