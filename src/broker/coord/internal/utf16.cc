#include "coord/internal/utf16.h"

#include <array>

#include <boost/nowide/utf/utf.hpp>

namespace moldau::coord {
namespace {

// Boost's own conversion gives one U+FFFD for a whole malformed sequence, and hashes are stored.
template <class Visit>
void for_each_unit(std::string_view text, Visit visit) {
  namespace utf = boost::nowide::utf;
  for (const char* at = text.begin(); at != text.end();) {
    const char* const first = at;
    utf::code_point code = utf::utf_traits<char>::decode(at, text.end());
    if (!utf::is_valid_codepoint(code)) {
      code = BOOST_NOWIDE_REPLACEMENT_CHARACTER;
      at = first + 1;
    }
    std::array<char16_t, 2> units{};
    const char16_t* const end = utf::utf_traits<char16_t>::encode(code, units.data());
    for (const char16_t* unit = units.data(); unit != end; ++unit) visit(*unit);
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
