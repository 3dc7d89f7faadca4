// Reads numbers and times into forms that have one spelling for each value.
#include "logformat/field_values.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <tuple>

#include "logformat/log_entry.h"

namespace moldau::logformat {
namespace {

std::string_view take_digit_run(std::string_view& text) {
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
  text.remove_prefix(digits.size());
  return digits;
}

bool take_one_of(std::string_view& text, std::string_view letters) {
  if (text.empty() || !letters.contains(text[0])) return false;
  text.remove_prefix(1);
  return true;
}

int take_sign(std::string_view& text) {
  const int sign = text.starts_with('-') ? -1 : 1;
  take_one_of(text, "+-");
  return sign;
}

}  // namespace

std::optional<ExactNumber> ExactNumber::parse(std::string_view text) {
  const int sign = take_sign(text);
  if (text == "Infinity" || text == "inf") {
    return ExactNumber{sign, std::numeric_limits<std::int64_t>::max(), "1"};
  }
  std::string digits(take_digit_run(text));
  std::int64_t exponent = std::ssize(digits);
  if (take_one_of(text, ".")) digits += take_digit_run(text);
  if (take_one_of(text, "eE")) {
    const std::int64_t direction = take_sign(text);
    const std::string_view written = take_digit_run(text);
    std::int32_t shift = 0;
    const auto read = std::from_chars(written.data(), written.data() + written.size(), shift);
    if (read.ec != std::errc()) return std::nullopt;
    exponent += direction * shift;
  }
  if (digits.empty() || !text.empty()) return std::nullopt;
  const std::size_t first = digits.find_first_not_of('0');
  if (first == std::string::npos) return ExactNumber();
  return ExactNumber{sign, exponent - static_cast<std::int64_t>(first),
                     digits.substr(first, digits.find_last_not_of('0') + 1 - first)};
}

std::strong_ordering ExactNumber::operator<=>(const ExactNumber& other) const {
  if (sign != other.sign) return sign <=> other.sign;
  const auto magnitude = std::tie(exponent, digits) <=> std::tie(other.exponent, other.digits);
  return sign < 0 ? 0 <=> magnitude : magnitude;
}

std::optional<ExactTime> ExactTime::parse(std::string_view text) {
  constexpr std::string_view kMidnight = "0000-00-00T00:00:00";
  constexpr std::size_t kToDay = 10;
  constexpr std::size_t kToMinute = 16;
  if (text.size() < kToDay || text[4] != '-') return std::nullopt;
  // Java's ZonedDateTime adds the zone's name to the offset.
  const bool names_zone = text.ends_with(']');
  if (names_zone) text = text.substr(0, text.find('['));
  std::size_t given = text.size() < kToMinute ? kToDay : kToMinute;
  if (text.size() > kToMinute && text[kToMinute] == ':') given = kMidnight.size();
  if (text.size() < given) return std::nullopt;
  std::string whole = std::string(text.substr(0, given)).append(kMidnight.substr(given));
  text.remove_prefix(given);
  std::string_view fraction;
  if (given == kMidnight.size() && take_one_of(text, ".,")) fraction = take_digit_run(text);
  if (text.find_first_of(".,") != std::string_view::npos) return std::nullopt;
  const auto time = parse_zoned_time(whole.append(text.empty() && !names_zone ? "Z" : text));
  if (!time) return std::nullopt;
  return ExactTime{*time / 1'000'000,
                   std::string(fraction.substr(0, fraction.find_last_not_of('0') + 1))};
}

std::optional<ExactTime> ExactTime::since_epoch(const ExactNumber& number) {
  if (number.sign <= 0 || number.exponent < 9 || number.exponent > 20) return std::nullopt;
  // The seconds have 9 to 11 digits, and each finer unit adds three.
  const auto whole = static_cast<std::size_t>(9 + number.exponent % 3);
  const std::string& digits = number.digits;
  ExactTime time{0, digits.substr(std::min(whole, digits.size()))};
  for (std::size_t i = 0; i < whole; ++i) {
    time.seconds = time.seconds * 10 + (i < digits.size() ? digits[i] - '0' : 0);
  }
  return time;
}

}  // namespace moldau::logformat
