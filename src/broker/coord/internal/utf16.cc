#include "coord/internal/utf16.h"

namespace moldau::coord {
namespace {

constexpr std::uint32_t kReplacement = 0xFFFD;

struct CodePoint {
  std::uint32_t value;
  std::size_t bytes;
};

// The code point at the front of a text that is not empty.
CodePoint first_of(std::string_view text) {
  const auto byte = [&](std::size_t at) { return static_cast<unsigned char>(text[at]); };
  const std::uint32_t lead = byte(0);
  if (lead < 0x80) return {.value = lead, .bytes = 1};
  const std::size_t bytes = lead >= 0xF0 ? 4 : lead >= 0xE0 ? 3 : 2;
  if (lead < 0xC2 || lead > 0xF4 || text.size() < bytes) return {kReplacement, 1};
  std::uint32_t value = lead & (0x7Fu >> bytes);
  for (std::size_t i = 1; i < bytes; ++i) {
    if ((byte(i) & 0xC0u) != 0x80u) return {kReplacement, 1};
    value = (value << 6) | (byte(i) & 0x3Fu);
  }
  constexpr std::uint32_t kSmallest[] = {0, 0, 0x80, 0x800, 0x10000};
  const bool surrogate = value >= 0xD800 && value < 0xE000;
  if (value < kSmallest[bytes] || value > 0x10FFFF || surrogate) return {kReplacement, 1};
  return {.value = value, .bytes = bytes};
}

template <class Visit>
void for_each_unit(std::string_view text, Visit visit) {
  while (!text.empty()) {
    const CodePoint next = first_of(text);
    text.remove_prefix(next.bytes);
    if (next.value < 0x10000) {
      visit(next.value);
    } else {
      visit(0xD800 + ((next.value - 0x10000) >> 10));
      visit(0xDC00 + ((next.value - 0x10000) & 0x3FF));
    }
  }
}

}  // namespace

std::int32_t java_hash(std::string_view text) {
  std::uint32_t hash = 0;
  for_each_unit(text, [&](std::uint32_t unit) { hash = 31 * hash + unit; });
  return static_cast<std::int32_t>(hash);
}

std::size_t utf16_length(std::string_view text) {
  std::size_t length = 0;
  for_each_unit(text, [&](std::uint32_t) { ++length; });
  return length;
}

std::u16string to_utf16(std::string_view text) {
  std::u16string units;
  for_each_unit(text, [&](std::uint32_t unit) { units.push_back(static_cast<char16_t>(unit)); });
  return units;
}

}  // namespace moldau::coord
