// Numbers and times as a filter compares them: by all their digits, so that neither a 64-bit id nor
// an amount nor a nanosecond is rounded.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/digits.h"

namespace moldau::logformat {

// Parses a decimal number, or returns nullopt. It also accepts Infinity and inf, which compare
// beyond all other numbers.
[[nodiscard]] std::optional<base::Decimal> parse_exact_number(std::string_view text);

struct ExactTime {
  std::int64_t seconds = 0;  // since 1970
  std::string fraction;      // the digits after the point, without trailing zeros

  // Parses ISO 8601, from a date alone to a time with any number of decimals. A time without a zone
  // is UTC.
  [[nodiscard]] static std::optional<ExactTime> parse(std::string_view text);
  // Reads a number as seconds, milliseconds, microseconds or nanoseconds since 1970, whichever
  // gives a time from 1973 to 5138. Returns nullopt if none does.
  [[nodiscard]] static std::optional<ExactTime> since_epoch(const base::Decimal& number);
  auto operator<=>(const ExactTime&) const = default;
};

}  // namespace moldau::logformat
