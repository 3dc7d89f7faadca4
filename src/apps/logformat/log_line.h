// Reads the value of a record as log lines: in our own form, or as Logback, Log4j, pino, zap, slog,
// ECS, GELF, Serilog, journald and OpenTelemetry write JSON. `moldau logs` and the console use it.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "logformat/json_fields.h"
#include "logformat/log_entry.h"

namespace moldau::logformat {

// Of the entries that are made of one OTLP request in a record. A larger one is read as one line.
inline constexpr std::size_t kUnpackedLogBytesMax = std::size_t{32} << 20;

struct LogLine {
  std::string_view source;  // the text that it was read from
  std::optional<Microseconds> time;
  std::optional<Severity> severity;
  std::string host;
  std::string app;
  // Nothing when the source names none.
  std::optional<std::string> message;
  std::string stack;
  // The source is an object with a string that is called "message".
  bool has_message_member = false;

  [[nodiscard]] std::string_view text() const { return message ? *message : source; }
  [[nodiscard]] bool is_at_least(Severity least) const { return severity && *severity <= least; }
};

// A message that is itself a JSON log line, as syslog and journald carry them, is read too. Of two
// severities the higher counts.
[[nodiscard]] LogLine read_log_line(std::string_view value);

// There is one line, unless the value is a whole OTLP request, as the Collector writes to Kafka.
void visit_log_lines(std::string_view value, const std::function<void(const LogLine&)>& visit);

struct FoundField {
  std::string name;  // empty when the line's columns show the match, or no single field has it
  std::string text;
};
// Where `test` holds: for the message, or for another value or name of the line. The time and the
// names that frame each line are left out, or "time" and "404" would be found all over. With
// `across_fields` it also gets the whole JSON.
[[nodiscard]] std::optional<FoundField> find_in_line(
    const LogLine& line, const std::function<bool(std::string_view)>& test, bool across_fields);

// These two let a search pass over a value unread. If has_words_verbatim() holds for the value, and
// find_in_line() tests a text that has `text` in it, then the value's bytes have that word of it.
[[nodiscard]] bool has_words_verbatim(std::string_view value);
[[nodiscard]] std::string_view longest_verbatim_word(std::string_view text);

}  // namespace moldau::logformat
