#include "base/text_file.h"

#include <algorithm>
#include <utility>

#include <boost/nowide/utf/utf.hpp>
#include <fmt/core.h>

#include "base/result.h"
#include "base/utf8.h"

namespace moldau::base {
namespace {

constexpr std::size_t kCharacterBytesMax = 4;

// Appends the whole characters at the start of `bytes`, and returns how many bytes they have.
std::size_t append_from_utf16(std::string_view bytes, bool is_big, std::string& text) {
  namespace utf = boost::nowide::utf;
  std::u16string units(bytes.size() / 2, u'\0');
  for (std::size_t i = 0; i < units.size(); ++i) {
    const auto first = static_cast<unsigned char>(bytes[2 * i]);
    const auto second = static_cast<unsigned char>(bytes[2 * i + 1]);
    units[i] = static_cast<char16_t>(is_big ? first << 8U | second : second << 8U | first);
  }
  for (auto at = units.cbegin();;) {
    const auto used = static_cast<std::size_t>(at - units.cbegin());
    const char32_t code = utf::utf_traits<char16_t>::decode(at, units.cend());
    if (!utf::is_valid_codepoint(code)) return 2 * used;
    append_utf8(text, code);
  }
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

std::expected<void, std::string> TextDecoder::append(std::string_view bytes, bool is_last,
                                                     std::string& text) {
  std::string joined = std::exchange(pending_, {});
  if (!joined.empty()) bytes = joined.append(bytes);
  // A line that is typed must not wait for the next one.
  const auto waits_for_more = [&] {
    if (is_last || bytes.size() >= kCharacterBytesMax) return false;
    if (!is_utf16() && bytes.contains('\n')) return false;
    pending_ = bytes;
    return true;
  };
  if (!encoding_) {
    if (waits_for_more()) return {};
    const ByteOrderMark mark = byte_order_mark(bytes);
    encoding_ = mark.encoding;
    bytes.remove_prefix(mark.bytes);
  }
  if (encoding_ == TextEncoding::kUtf32) {
    return std::unexpected("is UTF-32; convert it with iconv -f UTF-32 -t UTF-8");
  }
  const std::size_t before = text.size();
  if (is_utf16()) {
    bytes.remove_prefix(append_from_utf16(bytes, encoding_ == TextEncoding::kUtf16Big, text));
  } else {
    const bool takes_any =
        rule_ == TextRule::kAnyBytes || rule_ == TextRule::kAnyBytesButZeroInFirstLine;
    text += bytes.substr(0, takes_any ? bytes.size() : valid_utf8_bytes(bytes));
    bytes.remove_prefix(text.size() - before);
  }
  const std::size_t zero = find_refused_zero(std::string_view(text).substr(before));
  if (zero != std::string::npos) text.resize(before + zero);
  const std::string_view fresh = std::string_view(text).substr(before);
  line_feeds_ += static_cast<std::uint64_t>(std::ranges::count(fresh, '\n'));
  if (line_feeds_ == 0) returns_ += static_cast<std::uint64_t>(std::ranges::count(fresh, '\r'));
  if (zero == std::string::npos && (bytes.empty() || waits_for_more())) return {};
  return std::unexpected(fault(zero != std::string::npos));
}

std::size_t TextDecoder::find_refused_zero(std::string_view fresh) const {
  if (rule_ == TextRule::kNoZero) return fresh.find('\0');
  if (rule_ == TextRule::kAnyBytes || rule_ == TextRule::kUtf8 || line_feeds_ > 0) {
    return std::string::npos;
  }
  return fresh.substr(0, fresh.find('\n')).find('\0');
}

// It shows no byte of the file, which may hold a password.
std::string TextDecoder::fault(bool is_zero) const {
  const std::uint64_t line = 1 + (line_feeds_ > 0 ? line_feeds_ : returns_);
  if (is_zero) {
    return fmt::format(
        "has a zero byte in line {}, as UTF-16 without a byte order mark has; convert it from its "
        "encoding, as with iconv -f UTF-16LE -t UTF-8, or -f UTF-16BE if its first byte is zero",
        line);
  }
  if (encoding_ == TextEncoding::kBytes) {
    return fmt::format(
        "is not UTF-8 in line {}; convert it from its encoding, as with iconv -f WINDOWS-1252 -t "
        "UTF-8",
        line);
  }
  return fmt::format(
      "is marked as {0}, but line {1} has a broken character; correct that line, or drop such "
      "characters with iconv -c -f {0} -t UTF-8",
      is_utf16() ? "UTF-16" : "UTF-8", line);
}

std::expected<std::string, std::string> decode_text_file(std::string_view bytes, TextRule rule) {
  std::string text;
  TRY(TextDecoder(rule).append(bytes, true, text));
  return text;
}

std::expected<std::string, std::string> decode_properties_file(std::string_view bytes) {
  const bool is_latin1 = byte_order_mark(bytes).bytes == 0 && !is_valid_utf8(bytes);
  return decode_text_file(is_latin1 ? latin1_to_utf8(bytes) : bytes, TextRule::kNoZeroInFirstLine);
}

}  // namespace moldau::base
