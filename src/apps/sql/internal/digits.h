// A number as it is written, of any length: its order, and its nearest integer or double. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace moldau::sql::internal {

// A double gives back each decimal that has so many digits.
inline constexpr std::int64_t kDoubleDigits = 15;
// A double holds each integer up to this one.
inline constexpr std::int64_t kDoubleIntegerMax = std::int64_t{1} << 53;
// Beyond so many places, a computed decimal keeps no zeros at its end.
inline constexpr int kScaleMax = 38;

struct Digits {
  std::string_view text;  // without white space and +
  // The digits before and behind the point. Together they have no 0 at either end.
  std::string_view high;
  std::string_view low;
  std::int64_t magnitude = 0;  // the value is 0.DIGITS times 10 to this power
  bool negative = false;
  bool integer = true;    // it has neither point nor exponent
  bool complete = false;  // the text was a number and nothing else

  // The number at the start of the text, or 0, as in SQLite.
  [[nodiscard]] static Digits of(std::string_view text);

  [[nodiscard]] std::int64_t count() const { return std::ssize(high) + std::ssize(low); }
  [[nodiscard]] bool is_whole() const { return count() <= magnitude; }
  // Behind the point, with the zeros at their end; no more than kScaleMax.
  [[nodiscard]] int scale() const;
  [[nodiscard]] bool fits_double() const;
  // Whether its fraction is a half or more.
  [[nodiscard]] bool rounds_away() const;
  // Nothing beyond 64 bits.
  [[nodiscard]] std::optional<std::int64_t> truncated() const;
  [[nodiscard]] double nearest() const;
  // The nearest double that lies on the same side of each integer below 2^52.
  [[nodiscard]] double beside_integers() const;
  // Bytes that sort as the numbers do. The first is below 4.
  void append_sort_key(std::string& out) const;
};

// What Digits::append_sort_key() makes of an integer above 0, within `key`, and faster.
using CountKey = std::array<char, 24>;
[[nodiscard]] std::string_view sort_key_of_count(std::int64_t count, CountKey& key);

// The fewest digits that give the double back, spelled as by SQLite: 2.0, 1.0e+20.
[[nodiscard]] std::string text_of_real(double real);

}  // namespace moldau::sql::internal
