// Where a value of SQLite's program comes from, and the doubts that are found about such values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sql/internal/doubts.h"
#include "sql/internal/time_units.h"

namespace moldau::sql::internal {

// SQLite's affinities. Those from kNumeric on turn text that is a number into one.
inline constexpr int kAffinityMask = 0x47;
inline constexpr int kTextAffinity = 'B';
inline constexpr int kNumericAffinity = 'C';
inline constexpr int kIntegerAffinity = 'D';
inline constexpr int kRealAffinity = 'E';

inline constexpr unsigned kAnyNumber = kInteger | kReal;
inline constexpr unsigned kAnyString = kNumericString | kOtherString;

enum class Sort : std::uint8_t {
  kUnknown,
  kNull,
  kWhole,  // a number that may be whole
  kFraction,
  kSeconds,  // or any unit of time but Kafka's
  kMilliseconds,
  kDateText,
  kText,        // of a function of text
  kJoinedText,  // of ||
  kStringLiteral,
  kBlobLiteral,  // of bytes that are text
  kBytes,        // the key or the value
  kField,
  kJson,  // of -> or decode(), in which a string has its quotes
};

struct Origin {
  Sort sort = Sort::kUnknown;
  std::string text;  // a literal, a path, or the column's name
  std::optional<double> number;
  bool of_fields = false;
  std::optional<std::size_t> quotient;      // of that division
  std::optional<std::string> julian_field;  // whose time this is, in days
  bool is_now = false;

  [[nodiscard]] bool is_number() const {
    return sort >= Sort::kWhole && sort <= Sort::kMilliseconds;
  }
  // What strftime('%s') gives is digits.
  [[nodiscard]] bool is_text_of_time() const {
    return sort == Sort::kDateText || (sort == Sort::kSeconds && text == "%s");
  }
  [[nodiscard]] bool is_seconds() const {
    return sort == Sort::kSeconds || like_seconds(number.value_or(0));
  }
};

[[nodiscard]] inline bool among(std::string_view word,
                                std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

// Of the two branches of a CASE or a coalesce().
[[nodiscard]] Origin either(const Origin& a, const Origin& b);
// The warning for JSON that is taken for a string or a number.
[[nodiscard]] const char* json_hint(const Origin& json);

struct Findings {
  Review review;

  void doubt(std::string warning, std::vector<Sign> signs = {});
  void doubt_field(const Origin& field, unsigned any, std::string_view rest);
  // `rest` has {0} for the column's name.
  void doubt_bytes(const Origin& column, Sign sign, const char* rest);
};

}  // namespace moldau::sql::internal
