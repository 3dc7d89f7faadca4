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

// Also Infinity and inf, which lie beyond all others.
[[nodiscard]] std::optional<base::Decimal> parse_exact_number(std::string_view text);

struct ExactTime {
  std::int64_t seconds = 0;  // since 1970
  std::string fraction;      // no zero at its end

  // ISO 8601, from a date alone to any number of decimals. Without a zone it is UTC.
  [[nodiscard]] static std::optional<ExactTime> parse(std::string_view text);
  // Seconds, milliseconds, microseconds or nanoseconds, whichever give a time from 1973 to 5138.
  [[nodiscard]] static std::optional<ExactTime> since_epoch(const base::Decimal& number);
  auto operator<=>(const ExactTime&) const = default;
};

}  // namespace moldau::logformat
