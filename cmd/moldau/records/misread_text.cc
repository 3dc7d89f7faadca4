#include "cmd/moldau/records/misread_text.h"

#include <algorithm>
#include <bit>
#include <optional>

#include "base/text_file.h"

namespace moldau::cmd {
namespace {

constexpr std::size_t kSniffedBytesMax = 4096;
// Latin, Greek, Cyrillic, Hebrew and Arabic lie below it.
constexpr unsigned kAlphabetsEnd = 0x700;
// Most pairs of bytes are some Asian character, so a few of them prove nothing.
constexpr std::size_t kAsianBytesMin = 16;
// Fewer characters of UTF-32, without a line end, are more likely integers.
constexpr std::size_t kWideCharactersMin = 4;

bool is_control_unit(unsigned unit) {
  return unit < ' ' && unit != '\t' && unit != '\r' && unit != '\n';
}

bool is_asian_unit(unsigned unit) {
  return (unit >= 0x900 && unit < 0xe80) || (unit >= 0x3000 && unit < 0xa000) ||
         (unit >= 0xac00 && unit < 0xd7a4) || (unit >= 0xff00 && unit < 0xfff0);
}

// Punctuation, symbols, and what joins or varies emoji.
bool is_sign_unit(unsigned unit) { return (unit >= 0x2000 && unit < 0x2c00) || unit == 0xfe0f; }

// The characters of an input, if it is read in one encoding.
struct Census {
  std::size_t line_ends = 0;
  std::size_t others = 0;
  std::size_t ascii = 0;
  std::size_t alphabetic = 0;  // with ASCII
  std::size_t asian = 0;
  std::size_t emoji = 0;
  std::size_t signs = 0;

  void add(unsigned code) {
    ++(code == '\n' ? line_ends : others);
    if (code == '\n') return;
    ascii += code < 0x80 ? 1 : 0;
    alphabetic += code < kAlphabetsEnd ? 1 : 0;
    asian += is_asian_unit(code) ? 1 : 0;
    emoji += code >= 0x1f000 && code < 0x1fb00 ? 1 : 0;
    signs += is_sign_unit(code) ? 1 : 0;
  }
  [[nodiscard]] bool is_familiar() const {
    return 10 * (alphabetic + asian + emoji + signs) > 9 * others;
  }
};

// Nothing if a unit is no character of a text.
std::optional<Census> census_of(std::string_view bytes, std::size_t width, std::endian order) {
  if (bytes.size() % width != 0) return std::nullopt;
  const auto unit_at = [&](std::size_t at) {
    unsigned unit = 0;
    for (std::size_t i = 0; i < width && at < bytes.size(); ++i) {
      const std::size_t next = order == std::endian::big ? i : width - 1 - i;
      unit = unit * 256 + static_cast<unsigned char>(bytes[at + next]);
    }
    return unit;
  };
  Census census;
  for (std::size_t at = 0; at < bytes.size(); at += width) {
    unsigned code = unit_at(at);
    if (is_control_unit(code) || code > 0x10ffff) return std::nullopt;
    if (width == 2 && (code & 0xfc00) == 0xd800 && (unit_at(at + 2) & 0xfc00) == 0xdc00) {
      at += 2;
      code = 0x10000 + (code & 0x3ff) * 0x400 + (unit_at(at) & 0x3ff);
    }
    census.add(code);
  }
  return census;
}

bool is_utf16_text(std::string_view bytes, std::endian order) {
  using std::string_view_literals::operator""sv;
  const std::optional<Census> seen = census_of(bytes, 2, order);
  if (!seen) return false;
  if (seen->emoji > 0 && seen->is_familiar() && !base::is_valid_utf8(bytes)) return true;
  if (seen->line_ends == 0) {
    return !bytes.contains('\n') && seen->ascii >= 2 && 2 * seen->ascii > seen->others;
  }
  if (2 * seen->alphabetic > seen->others) return true;
  // A binary line may well end with a zero, so "\0\n" alone proves nothing.
  if (bytes.ends_with(order == std::endian::big ? "\0\r\0\n"sv : "\n\0"sv)) {
    return seen->is_familiar();
  }
  return bytes.size() >= kAsianBytesMin &&
         10 * (seen->alphabetic + seen->asian) > 9 * seen->others && !base::is_valid_utf8(bytes);
}

bool is_utf32_text(std::string_view bytes, std::endian order) {
  const std::optional<Census> seen = census_of(bytes, 4, order);
  if (!seen) return false;
  const bool is_plain = 2 * (seen->ascii + seen->emoji) > seen->others;
  if (seen->line_ends > 0) return is_plain || seen->is_familiar();
  return is_plain && seen->others >= kWideCharactersMin;
}

}  // namespace

bool looks_like_utf16(std::string_view start) {
  start = start.substr(0, kSniffedBytesMax);
  return is_utf16_text(start, std::endian::big) || is_utf16_text(start, std::endian::little);
}

bool looks_like_utf32(std::string_view start) {
  start = start.substr(0, kSniffedBytesMax);
  return is_utf32_text(start, std::endian::big) || is_utf32_text(start, std::endian::little);
}

bool has_cr_line_ends(std::string_view line) {
  // A Protobuf message may begin with this byte.
  return line.contains('\r') && (!line.starts_with('\r') || base::is_valid_utf8(line)) &&
         std::ranges::none_of(line, [](unsigned char byte) { return is_control_unit(byte); });
}

bool is_inside_quotes(std::string_view line, std::size_t at) {
  // Further on, a single quote is more often an apostrophe.
  const char quote = line.starts_with('\'') ? '\'' : '"';
  if (!line.substr(0, at).contains(quote)) return false;
  bool inside = false;
  for (std::size_t i = 0; i < at; ++i) {
    if (line[i] == quote) inside = !inside;
    if (line[i] == '\\' && inside) ++i;
  }
  return inside && line.substr(at).contains(quote);
}

}  // namespace moldau::cmd
