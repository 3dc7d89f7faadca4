#include "cmd/moldau/common/time_text.h"

#include <algorithm>
#include <array>

#include <fmt/core.h>

#include "base/iso_text.h"
#include "base/iso_time.h"
#include "base/number_text.h"
#include "base/result.h"

namespace moldau::cmd {
namespace {

// A number of milliseconds, or the error of parse_time().
using ParsedMillis = std::expected<std::int64_t, std::string>;

constexpr std::int64_t kMsPerSecond = 1000;
constexpr std::int64_t kMsPerMinute = 60 * kMsPerSecond;
constexpr std::int64_t kMsPerHour = 60 * kMsPerMinute;
constexpr std::int64_t kMsPerDay = 24 * kMsPerHour;

std::unexpected<std::string> not_a_time() { return std::unexpected(std::string()); }

constexpr std::string_view kDigitLetters = "0123456789";

std::size_t digits_at_start(std::string_view text) {
  return std::min(text.find_first_not_of(kDigitLetters), text.size());
}

// People leave out the 0 before a single digit, and the time between a day and its zone.
std::string written_out(std::string_view text) {
  std::string full;
  if (text.ends_with(' ')) text.remove_suffix(1);
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool begins_part = i > 0 && std::string_view("-Tt :").contains(text[i - 1]);
    if (begins_part && digits_at_start(text.substr(i, 2)) == 1) full += '0';
    full += text[i];
  }
  if (full.size() > 10 && std::string_view("Zz+-U").contains(full[10])) full.insert(10, "T00:00");
  return full;
}

// The first part of a text that has the shape of a time and is none. Empty for other text.
std::string impossible_part(std::string_view text) {
  std::string shape(text);
  std::ranges::replace_if(shape, [](char one) { return kDigitLetters.contains(one); }, '0');
  const auto fails = [text](std::size_t end) {
    return !base::IsoTime::of(text.substr(0, end), ~0U);
  };
  const std::size_t year = digits_at_start(text);
  if (year == 0 || !shape.substr(year).starts_with("-00-00")) return "";
  if (year != 4) return "write the year first, with four digits";
  if (fails(10)) return "there is no such day; write YEAR-MONTH-DAY";
  if (shape.find("00:00") != 11 || !std::string_view("Tt ").contains(shape[10])) return "";
  if (fails(shape.substr(16).starts_with(":00") ? 19 : 16)) return "there is no such time of day";
  const bool has_offset = shape.ends_with("+00:00") || shape.ends_with("-00:00");
  return has_offset ? "there is no such offset from UTC" : "";
}

ParsedMillis absolute_time(std::string_view text) {
  const std::string full = written_out(text);
  const auto time = base::IsoTime::of(full, ~base::IsoTime::kNoMinutes);
  if (!time) return std::unexpected(impossible_part(full));
  if (time->seconds < 0) return std::unexpected("Kafka's timestamps begin in 1970");
  return time->seconds * kMsPerSecond + time->ticks(3);
}

ParsedMillis duration_of(std::string_view text) {
  constexpr std::size_t kCountDigitsMax = 9;
  constexpr std::array<std::pair<std::string_view, std::int64_t>, 6> kUnits{{{"ms", 1},
                                                                             {"s", kMsPerSecond},
                                                                             {"m", kMsPerMinute},
                                                                             {"h", kMsPerHour},
                                                                             {"d", kMsPerDay},
                                                                             {"w", 7 * kMsPerDay}}};
  std::int64_t sum = 0;
  do {
    const std::size_t digits = std::min(digits_at_start(text), kCountDigitsMax);
    const std::optional<std::int64_t> count = base::parse_integer(text.substr(0, digits));
    text.remove_prefix(digits);
    const auto unit = std::ranges::find_if(
        kUnits, [text](const auto& one) { return text.starts_with(one.first); });
    if (!count || unit == kUnits.end()) return not_a_time();
    text.remove_prefix(unit->first.size());
    // Capped at a value far beyond 1970, so that no text can overflow the sum.
    sum = std::min(sum + *count * unit->second, kMsPerDay * 1'000'000);
  } while (!text.empty());
  return sum;
}

}  // namespace

std::expected<base::Timestamp, std::string> parse_time(std::string_view text, base::Timestamp now) {
  if (text == "now") return now;
  if (!text.starts_with('-')) return base::Timestamp(TRY(absolute_time(text)));
  const std::int64_t ago = TRY(duration_of(text.substr(1)));
  return base::Timestamp(std::max<std::int64_t>(0, now.value() - ago));
}

std::expected<base::Timestamp, std::string> parse_instant(std::string_view what,
                                                          std::string_view text,
                                                          base::Timestamp now) {
  const std::string_view digits = text.substr(text.starts_with('@') ? 1 : 0);
  if (const std::int64_t number = base::parse_integer(digits).value_or(-1); number >= 0) {
    // `date +%s` gives seconds.
    if (!text.starts_with('@')) return number_as_time(number).value_or(base::Timestamp(number));
    TRY(check_milliseconds(fmt::format("{} @", what), number));
    return base::Timestamp(number);
  }
  const auto time = parse_time(text, now);
  if (time) return time;
  const std::string forms = "write a time like 2026-01-31T12:00:00Z, -1h or @MILLISECONDS";
  return std::unexpected(
      fmt::format("{} {}: {}", what, text, time.error().empty() ? forms : time.error()));
}

std::expected<void, std::string> check_milliseconds(std::string_view prefix, std::int64_t number) {
  // From September 2001 to 2100.
  if (number < 1'000'000'000 || number >= 4'102'444'800) return {};
  return std::unexpected(fmt::format("{0}{1} counts milliseconds and is {2}; for {3} write {1}000",
                                     prefix, number, base::iso_text(base::Timestamp(number)),
                                     base::iso_text(base::Timestamp(number * kMsPerSecond))));
}

std::optional<base::Timestamp> number_as_time(std::int64_t number) {
  constexpr std::int64_t kFirst = 1'000'000'000'000;  // September 2001
  constexpr std::int64_t kEnd = 4'102'444'800'000;    // 2100
  const std::string digits = std::to_string(number);
  std::int64_t time = digits.size() == 10 ? number * kMsPerSecond : number;
  if (digits.size() == 8 || digits.size() == 14) {
    const std::string full = digits + "000000";
    const auto part = [&](std::size_t at) { return full.substr(at, 2); };
    time = absolute_time(fmt::format("{}-{}-{}T{}:{}:{}", full.substr(0, 4), part(4), part(6),
                                     part(8), part(10), part(12)))
               .value_or(0);
  }
  if (time < kFirst || time >= kEnd) return std::nullopt;
  return base::Timestamp(time);
}

}  // namespace moldau::cmd
