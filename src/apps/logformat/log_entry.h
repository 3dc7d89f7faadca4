// The one form that log lines have in a topic, wherever they come from: a JSON object with time,
// host, app, severity, message and attributes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace moldau::logformat {

// Syslog's, with its numbers, and one below them.
enum class Severity : std::uint8_t {
  kEmergency,
  kAlert,
  kCritical,
  kError,
  kWarning,
  kNotice,
  kInfo,
  kDebug,
  kTrace,
};
inline constexpr std::string_view kSeverityNames =
    "emergency, alert, critical, error, warning, notice, info, debug, trace";

[[nodiscard]] std::string_view name_of(Severity severity);
// In any case; also emerg, crit, fatal, err, warn and informational.
[[nodiscard]] std::optional<Severity> severity_named(std::string_view name);
// OpenTelemetry has four numbers for each of its six, from 1 on.
[[nodiscard]] std::optional<Severity> severity_of_otlp(std::uint64_t number);

// Since 1970.
using Microseconds = std::int64_t;

// "2026-01-31T12:00:00.123456Z": always that long, so that times sort as text. Years 0 to 9999.
void append_time(std::string& out, Microseconds time);
// RFC 3339, with any number of decimals.
[[nodiscard]] std::optional<Microseconds> parse_rfc3339(std::string_view text);
// Also with a space for the T or before the zone, a decimal comma, and a zone like +0100 or +01.
[[nodiscard]] std::optional<Microseconds> parse_zoned_time(std::string_view text);
// Seconds, milliseconds, microseconds or nanoseconds, whichever give a time from 1973 to 5138.
[[nodiscard]] std::optional<Microseconds> parse_epoch_time(std::string_view text);

struct CivilTime {
  int year = 0;
  int month = 0;
  int day = 0;
  int hour = 0;
  int minute = 0;
  int second = 0;
};
// As UTC. Nothing when there is no such time.
[[nodiscard]] std::optional<Microseconds> time_of(const CivilTime& time);
[[nodiscard]] int year_of(Microseconds time);

struct LogEntry {
  Microseconds time = 0;
  std::string_view host;
  std::string_view app;  // empty: null
  std::optional<Severity> severity;
  std::string_view message;
};

// Writes an entry at the end of a text.
class EntryWriter {
 public:
  EntryWriter(std::string& out, const LogEntry& entry);

  void add_text(std::string_view name, std::string_view text);
  void add_json(std::string_view name, std::string_view json);
  // False when some text so far was not UTF-8, and has U+FFFD in places.
  [[nodiscard]] bool exact() const { return exact_; }
  void finish() { *out_ += "}}"; }

 private:
  void add_name(std::string_view name);
  void add_string(std::string_view text);

  std::string* out_;
  bool exact_ = true;
  bool has_attribute_ = false;
};

}  // namespace moldau::logformat
