// Reads numbers and times into forms that have one spelling for each value.
#include "logformat/field_values.h"

#include <algorithm>
#include <cstdlib>

#include "base/iso_time.h"

namespace moldau::logformat {

std::optional<base::Decimal> parse_exact_number(std::string_view text) {
  const bool negative = text.starts_with('-');
  const std::string_view size = text.substr(negative || text.starts_with('+') ? 1 : 0);
  if (size == "Infinity" || size == "inf") return base::Decimal{negative, "1", base::kExponentMax};
  const base::Digits number = base::Digits::of(text);
  if (!number.complete || text.front() <= ' ' || text.back() <= ' ') return std::nullopt;
  // A text like 12e4567890123456 is an id in hexadecimal.
  if (std::abs(number.exponent) > INT32_MAX) return std::nullopt;
  return base::Decimal::of(number);
}

std::optional<ExactTime> ExactTime::parse(std::string_view text) {
  constexpr std::size_t kToDay = 10;
  constexpr std::size_t kToMinute = 16;
  if (text.size() < kToDay || text[4] != '-') return std::nullopt;
  // Here a zone may follow a bare date, hold spaces, and have several notes in brackets.
  std::string mended;
  if (const std::size_t at = text.find_first_of("+-ZzU", kToDay); at < text.find('[')) {
    if (text.ends_with(']')) text = text.substr(0, text.find('['));
    mended = text.substr(0, text.find_last_not_of(' ', at - 1) + 1);
    if (text.size() < kToMinute) mended += "T00:00";
    std::ranges::remove_copy(text.substr(at), std::back_inserter(mended), ' ');
    text = mended;
  }
  const auto time =
      base::IsoTime::of(text, ~(base::IsoTime::kNoMinutes | base::IsoTime::kZoneName));
  if (!time) return std::nullopt;
  return ExactTime{time->seconds, std::string(time->fraction)};
}

std::optional<ExactTime> ExactTime::since_epoch(const base::Decimal& number) {
  if (number.negative || number.magnitude() < 9 || number.magnitude() > 20) return std::nullopt;
  // The seconds have 9 to 11 digits, and each finer unit adds three.
  const auto whole = static_cast<std::size_t>(9 + number.magnitude() % 3);
  const std::string& digits = number.digits;
  ExactTime time{0, digits.substr(std::min(whole, digits.size()))};
  for (std::size_t i = 0; i < whole; ++i) {
    time.seconds = time.seconds * 10 + (i < digits.size() ? digits[i] - '0' : 0);
  }
  return time;
}

}  // namespace moldau::logformat
