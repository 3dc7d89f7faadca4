#include "cmd/moldau/records/misread_text.h"

#include <algorithm>

#include "base/text_file.h"

namespace moldau::cmd {
namespace {

constexpr std::size_t kSniffedBytesMax = 4096;
// Latin, Greek, Cyrillic, Hebrew and Arabic lie below it.
constexpr unsigned kAlphabetsEnd = 0x700;
// Most pairs of bytes are some Asian character, so a few of them prove nothing.
constexpr std::size_t kAsianBytesMin = 16;

bool is_control_unit(unsigned unit) {
  return unit < ' ' && unit != '\t' && unit != '\r' && unit != '\n';
}

bool is_asian_unit(unsigned unit) {
  return (unit >= 0x900 && unit < 0xe80) || (unit >= 0x3000 && unit < 0xa000) ||
         (unit >= 0xac00 && unit < 0xd7a4) || (unit >= 0xff00 && unit < 0xfff0);
}

bool is_utf16_text(std::string_view bytes, std::size_t high_byte) {
  std::size_t line_ends = 0;
  std::size_t ascii = 0;
  std::size_t alphabetic = 0;
  std::size_t asian = 0;
  for (std::size_t at = 0; at + 1 < bytes.size(); at += 2) {
    const unsigned unit = static_cast<unsigned char>(bytes[at + high_byte]) * 256U +
                          static_cast<unsigned char>(bytes[at + 1 - high_byte]);
    if (is_control_unit(unit)) return false;
    if (unit == '\n') {
      ++line_ends;
      continue;
    }
    ascii += unit < 0x80 ? 1 : 0;
    alphabetic += unit < kAlphabetsEnd ? 1 : 0;
    asian += is_asian_unit(unit) ? 1 : 0;
  }
  const std::size_t others = bytes.size() / 2 - line_ends;
  if (line_ends == 0) return !bytes.contains('\n') && ascii >= 2 && 2 * ascii > others;
  if (2 * alphabetic > others) return true;
  return bytes.size() >= kAsianBytesMin && 10 * (alphabetic + asian) > 9 * others &&
         !base::is_valid_utf8(bytes);
}

}  // namespace

bool looks_like_utf16(std::string_view start) {
  start = start.substr(0, kSniffedBytesMax);
  return start.size() % 2 == 0 && (is_utf16_text(start, 0) || is_utf16_text(start, 1));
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
