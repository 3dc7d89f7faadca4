// Derives from a number's decimal text what SQL needs: its scale (the number of decimal places),
// its sort key and its double. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/digits.h"

namespace moldau::sql::internal {

using base::Digits;
using base::kDoubleDigits;

// A double holds each integer up to this one.
inline constexpr std::int64_t kDoubleIntegerMax = std::int64_t{1} << 53;
// Beyond this many decimal places, a computed decimal keeps no trailing zeros.
inline constexpr int kScaleMax = 38;

[[nodiscard]] inline int scale_of(std::string_view number) {
  return static_cast<int>(std::clamp<std::int64_t>(base::places_of(number), 0, kScaleMax));
}
// Converts the number to the nearest double that compares with every integer below 2^52 as the
// number itself does. So a number with a fraction is never rounded onto such an integer.
[[nodiscard]] double beside_integers(const Digits& number);
// Appends bytes that sort as the numbers do. The first byte is below 4.
void append_sort_key(std::string& out, const Digits& number);

// sort_key_of_count() is a faster append_sort_key() for an integer above 0. Its result points into
// `key`.
using CountKey = std::array<char, 24>;
[[nodiscard]] std::string_view sort_key_of_count(std::int64_t count, CountKey& key);

// Returns the shortest text that parses back to this double, in SQLite's style: 2.0, 1.0e+20.
[[nodiscard]] std::string text_of_real(double real);

}  // namespace moldau::sql::internal
