// Severities, times, and the JSON of an entry.
#include "logformat/log_entry.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cmath>
#include <utility>

#include "base/iso_time.h"
#include "base/json_text.h"
#include "base/number_text.h"
#include "base/text.h"

namespace moldau::logformat {
namespace {

constexpr std::array<std::string_view, 9> kSeverities{
    "emergency", "alert", "critical", "error", "warning", "notice", "info", "debug", "trace"};
constexpr std::array<std::pair<std::string_view, Severity>, 6> kOtherSeverities{
    {{"emerg", Severity::kEmergency},
     {"crit", Severity::kCritical},
     {"fatal", Severity::kCritical},
     {"err", Severity::kError},
     {"warn", Severity::kWarning},
     {"informational", Severity::kInfo}}};

constexpr Microseconds kSecond = 1'000'000;
constexpr Microseconds kDay = 86'400 * kSecond;
constexpr Microseconds kYear0 = -719'528 * kDay;
constexpr Microseconds kYear10000 = 2'932'897 * kDay;

std::chrono::sys_days day_of(Microseconds time) {
  return std::chrono::sys_days(
      std::chrono::floor<std::chrono::days>(std::chrono::microseconds(time)));
}

void put_digits(char* first, int count, std::int64_t number) {
  for (int i = count - 1; i >= 0; --i, number /= 10)
    first[i] = static_cast<char>('0' + number % 10);
}

std::optional<Microseconds> microseconds_of(std::string_view text, unsigned forms) {
  const auto time = base::IsoTime::of(text, forms | base::IsoTime::kLeapSecond);
  if (!time) return std::nullopt;
  return time->seconds * kSecond + time->ticks(6);
}

}  // namespace

std::string_view name_of(Severity severity) { return kSeverities[std::to_underlying(severity)]; }

std::optional<Severity> severity_named(std::string_view name) {
  const auto is = [name](std::string_view known) { return base::same_in_any_case(name, known); };
  for (std::size_t i = 0; i < kSeverities.size(); ++i) {
    if (is(kSeverities[i])) return static_cast<Severity>(i);
  }
  for (const auto& [other, severity] : kOtherSeverities) {
    if (is(other)) return severity;
  }
  return std::nullopt;
}

std::optional<Severity> severity_of_otlp(std::uint64_t number) {
  constexpr std::array kByFour{Severity::kTrace,   Severity::kDebug, Severity::kInfo,
                               Severity::kWarning, Severity::kError, Severity::kCritical};
  if (number == 0 || number > kByFour.size() * 4) return std::nullopt;
  return kByFour[(number - 1) / 4];
}

void append_time(std::string& out, Microseconds time) {
  time = std::clamp(time, kYear0, kYear10000 - 1);
  const std::chrono::sys_days day = day_of(time);
  const std::chrono::year_month_day date(day);
  const Microseconds of_day = time - day.time_since_epoch().count() * kDay;
  const std::int64_t second = of_day / kSecond;
  auto text = std::to_array("0000-00-00T00:00:00.000000Z");
  put_digits(&text[0], 4, static_cast<int>(date.year()));
  put_digits(&text[5], 2, static_cast<unsigned>(date.month()));
  put_digits(&text[8], 2, static_cast<unsigned>(date.day()));
  put_digits(&text[11], 2, second / 3600);
  put_digits(&text[14], 2, second / 60 % 60);
  put_digits(&text[17], 2, second % 60);
  put_digits(&text[20], 6, of_day % kSecond);
  out.append(text.data(), text.size() - 1);
}

std::optional<Microseconds> time_of(const CivilTime& time) {
  if (std::min({time.year, time.month, time.day, time.hour, time.minute, time.second}) < 0 ||
      time.hour > 23 || time.minute > 59 || time.second > 60) {
    return std::nullopt;
  }
  const auto date = std::chrono::year(time.year) / time.month / time.day;
  if (!date.ok()) return std::nullopt;
  const Microseconds second = (time.hour * 60 + time.minute) * 60 + time.second;
  return std::chrono::sys_days(date).time_since_epoch().count() * kDay + second * kSecond;
}

int year_of(Microseconds time) {
  return static_cast<int>(std::chrono::year_month_day(day_of(time)).year());
}

std::optional<Microseconds> parse_rfc3339(std::string_view text) {
  return microseconds_of(text, 0);
}

std::optional<Microseconds> parse_zoned_time(std::string_view text) {
  if (const auto exact = parse_rfc3339(text)) return exact;
  if (text.size() < 20 || text.size() > 40) return std::nullopt;
  std::string mended(text);
  if (mended[10] == ' ') mended[10] = 'T';
  std::erase(mended, ' ');
  return microseconds_of(mended, base::IsoTime::kRelaxed | base::IsoTime::kLoose);
}

std::optional<Microseconds> parse_epoch_time(std::string_view text) {
  const char* end = text.data() + text.size();
  double number = 0;
  if (std::from_chars(text.data(), end, number).ptr != end || !(number >= 1e8 && number < 1e20)) {
    return std::nullopt;
  }
  // A double does not hold all digits of nanoseconds.
  if (number >= 1e17 && number < 1e19) {
    if (const auto whole = base::parse_integer<std::uint64_t>(text)) {
      return static_cast<Microseconds>(*whole / 1000);
    }
  }
  const double unit = number < 1e11 ? 1e6 : number < 1e14 ? 1e3 : number < 1e17 ? 1 : 1e-3;
  return std::llround(number * unit);
}

EntryWriter::EntryWriter(std::string& out, const LogEntry& entry) : out_(&out) {
  out += R"({"time":")";
  append_time(out, entry.time);
  out += R"(","host":)";
  add_string(entry.host);
  out += R"(,"app":)";
  if (entry.app.empty()) {
    out += "null";
  } else {
    add_string(entry.app);
  }
  if (entry.severity) {
    out.append(R"(,"severity":")").append(name_of(*entry.severity)).append(R"(","message":)");
  } else {
    out += R"(,"severity":null,"message":)";
  }
  add_string(entry.message);
  out += R"(,"attributes":{)";
}

void EntryWriter::add_string(std::string_view text) {
  exact_ = base::append_json_string(*out_, text) && exact_;
}

void EntryWriter::add_name(std::string_view name) {
  if (std::exchange(has_attribute_, true)) *out_ += ',';
  add_string(name);
  *out_ += ':';
}

void EntryWriter::add_text(std::string_view name, std::string_view text) {
  add_name(name);
  add_string(text);
}

void EntryWriter::add_json(std::string_view name, std::string_view json) {
  add_name(name);
  *out_ += json;
}

}  // namespace moldau::logformat
