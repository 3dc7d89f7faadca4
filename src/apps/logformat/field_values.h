// Numbers and times as a filter compares them: by all their digits, so that neither a 64-bit id nor
// an amount nor a nanosecond is rounded.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace moldau::logformat {

// sign * 0.DIGITS * 10^exponent
struct ExactNumber {
  int sign = 0;
  std::int64_t exponent = 0;
  std::string digits;  // no zero at either end

  [[nodiscard]] static std::optional<ExactNumber> parse(std::string_view text);
  [[nodiscard]] std::strong_ordering operator<=>(const ExactNumber& other) const;
  bool operator==(const ExactNumber&) const = default;
};

struct ExactTime {
  std::int64_t seconds = 0;  // since 1970
  std::string fraction;      // no zero at its end

  // ISO 8601, from a date alone to any number of decimals. Without a zone it is UTC.
  [[nodiscard]] static std::optional<ExactTime> parse(std::string_view text);
  // Seconds, milliseconds, microseconds or nanoseconds, whichever give a time from 1973 to 5138.
  [[nodiscard]] static std::optional<ExactTime> since_epoch(const ExactNumber& number);
  auto operator<=>(const ExactTime&) const = default;
};

}  // namespace moldau::logformat
