// The names that loggers give to the parts of a line, and their scales of severity.
#include "logformat/log_line.h"

#include <algorithm>
#include <array>
#include <limits>
#include <unordered_map>
#include <utility>

#include "base/number_text.h"
#include "base/text.h"
#include "logformat/otlp.h"
#include "logformat/search.h"

namespace moldau::logformat {
namespace {

enum class LinePart : std::uint8_t { kTime, kSeverity, kHost, kApp, kMessage, kStack };

// For each part, in lower case. Of two that a line has, the earlier wins.
constexpr std::array<std::string_view, 6> kPartNames{
    "time @timestamp timestamp ts @t _source_realtime_timestamp __realtime_timestamp timeunixnano "
    "time_unix_nano timemillis instant.epochsecond observedtimeunixnano observed_timestamp",
    "severity level log.level severitytext severity_text levelname level_name loglevel log_level "
    "lvl @l severitynumber severity_number priority",
    "host hostname host.name host.hostname _hostname resource.host.name "
    "resource.attributes.host.name",
    "app service.name service syslog_identifier appname app_name application "
    "resource.service.name resource.attributes.service.name _comm name logger logger_name "
    "loggername log.logger",
    "formattedmessage message msg short_message @m @mt body.stringvalue body.value body log event",
    "stack_trace stacktrace stack err.stack error.stack error.stack_trace exception.stacktrace "
    "attributes.exception.stacktrace thrown.extendedstacktrace exception exc_info @x"};
constexpr std::size_t kPartNameBytesMax = 40;

struct PartName {
  LinePart part = LinePart::kTime;
  std::size_t rank = 0;
  std::string_view name;
};

const PartName* part_named(const JsonField& field) {
  static const auto kParts = [] {
    std::unordered_map<std::string_view, PartName> parts;
    for (std::size_t part = 0; part < kPartNames.size(); ++part) {
      for (std::string_view rest = kPartNames[part]; !rest.empty();) {
        const std::string_view name = rest.substr(0, rest.find(' '));
        parts.emplace(name, PartName{static_cast<LinePart>(part), parts.size(), name});
        rest.remove_prefix(std::min(rest.size(), name.size() + 1));
      }
    }
    return parts;
  }();
  std::array<char, kPartNameBytesMax> name{};
  std::size_t size = 0;
  for (const JsonStep& step : field.path) {
    if (step.index || size + step.name.size() >= name.size()) return nullptr;
    if (size > 0) name[size++] = '.';
    for (const char c : step.name) name[size++] = base::lower(c);
  }
  const auto found = kParts.find({name.data(), size});
  return found == kParts.end() ? nullptr : &found->second;
}

// Also "ERROR2" of OpenTelemetry, "ERROR+2" of slog, and the words that only some loggers have.
std::optional<Severity> severity_of_word(std::string_view word) {
  constexpr std::array<std::pair<std::string_view, Severity>, 9> kWords{
      {{"panic", Severity::kCritical},
       {"dpanic", Severity::kCritical},
       {"severe", Severity::kError},
       {"information", Severity::kInfo},
       {"config", Severity::kInfo},
       {"fine", Severity::kDebug},
       {"verbose", Severity::kDebug},
       {"finer", Severity::kTrace},
       {"finest", Severity::kTrace}}};
  constexpr std::string_view kEnumPrefix = "SEVERITY_NUMBER_";
  if (word.starts_with(kEnumPrefix)) word.remove_prefix(kEnumPrefix.size());
  word = word.substr(0, word.find_first_of("0123456789+- "));
  for (const auto& [known, severity] : kWords) {
    if (std::ranges::equal(word, known, {}, [](char c) { return c | 0x20; })) return severity;
  }
  return severity_named(word);
}

std::optional<Severity> severity_of_level(std::string_view name, std::string_view digits) {
  const auto parsed = base::parse_integer<std::uint64_t>(digits);
  if (!parsed) return std::nullopt;
  const std::uint64_t number = *parsed;
  if (name.ends_with("number")) return severity_of_otlp(number);
  if (number < 8) return static_cast<Severity>(number);
  if (name == "severity") return severity_of_otlp(number);
  if (name == "priority" || number >= 100) return std::nullopt;
  // pino and bunyan count from 10 for trace to 60 for fatal: OpenTelemetry's six, in tens.
  return severity_of_otlp(std::clamp<std::uint64_t>(number / 10, 1, 6) * 4);
}

// journald writes a message with control characters as an array of its bytes.
std::optional<std::string> bytes_in_array(std::string_view array) {
  std::string bytes;
  bool all = true;
  visit_json(array, [&](const JsonField& element) {
    if (element.path.empty()) return;
    const auto byte = base::parse_integer<std::uint8_t>(element.text);
    all = all && element.kind == JsonField::Kind::kAtom && byte.has_value();
    bytes += static_cast<char>(byte.value_or(0));
  });
  return all ? std::optional(bytes) : std::nullopt;
}

class LineParts {
 public:
  explicit LineParts(LogLine& line) : line_(&line) { ranks_.fill(kNoRank); }

  void take(const JsonField& field) {
    const PartName* named = part_named(field);
    if (named == nullptr) return;
    const bool is_string = field.kind == JsonField::Kind::kString;
    if (is_string && field.path.size() == 1 && field.path[0].name == "message") {
      line_->has_message_member = true;
    }
    if (named->part == LinePart::kTime) return take_time(*named, field.text);
    // Only journald's is a severity.
    if (named->name == "priority" && field.path[0].name != "PRIORITY") return;
    if (named->part == LinePart::kSeverity) return take_severity(*named, field.text);
    if (named->part == LinePart::kMessage) return take_message(*named, field);
    if (!is_string || field.text.empty() || !wins(*named)) return;
    (named->part == LinePart::kHost  ? line_->host
     : named->part == LinePart::kApp ? line_->app
                                     : line_->stack) = field.text;
  }

  // False when it is no log line. "level" and "event" also mean other things, as in a game.
  [[nodiscard]] bool settle() {
    if (by_level_number_ && by_common_word_) line_->message.reset();
    return has_message_ || line_->severity;
  }

 private:
  static constexpr std::size_t kNoRank = std::numeric_limits<std::size_t>::max();
  // A number needs a guess at its scale, so any text wins over it.
  static constexpr std::size_t kNumberRank = 1000;

  bool wins(const PartName& named, std::size_t handicap = 0) {
    std::size_t& rank = ranks_[std::to_underlying(named.part)];
    if (named.rank + handicap > rank) return false;
    rank = named.rank + handicap;
    return true;
  }

  void take_time(const PartName& named, std::string_view text) {
    const auto written = parse_zoned_time(text);
    const auto time = written ? written : parse_epoch_time(text);
    if (time && wins(named, written ? 0 : kNumberRank)) line_->time = time;
  }

  void take_severity(const PartName& named, std::string_view text) {
    const auto word = severity_of_word(text);
    const auto severity = word ? word : severity_of_level(named.name, text);
    if (!severity || !wins(named, word ? 0 : kNumberRank)) return;
    line_->severity = severity;
    by_level_number_ = !word && named.name == "level";
  }

  void take_message(const PartName& named, const JsonField& field) {
    const bool is_string = field.kind == JsonField::Kind::kString;
    if (!is_string && field.text == "null") return;
    const auto bytes = field.kind == JsonField::Kind::kArray && field.path[0].name == "MESSAGE"
                           ? bytes_in_array(field.text)
                           : std::nullopt;
    const bool is_text = is_string || bytes;
    // ECS has objects that are called "log" and "event".
    if (!is_text && named.name != "message" && named.name != "body") return;
    has_message_ = has_message_ || (is_text && named.name == "message");
    if (!wins(named, is_text ? 0 : kNumberRank)) return;
    line_->message = bytes ? *bytes : field.text;
    by_common_word_ = named.name == "event" || named.name == "body" || named.name == "log";
  }

  LogLine* line_;
  std::array<std::size_t, kPartNames.size()> ranks_{};
  bool has_message_ = false;
  bool by_level_number_ = false;
  bool by_common_word_ = false;
};

LogLine read_line_within(std::string_view value, std::size_t depth) {
  LogLine line{.source = value};
  LineParts parts(line);
  const std::string_view object = json_object_in(value);
  if (object.empty() || !visit_json(object, [&](const JsonField& field) { parts.take(field); })) {
    return {.source = value};
  }
  const bool is_line = parts.settle();
  LogLine inner = line.message && depth + 1 < kJsonInStringsMax
                      ? read_line_within(*line.message, depth + 1)
                      : LogLine{.source = {}};
  // Docker and Fluent Bit put a line into "log", and add no level.
  if (!is_line && !inner.severity) return {.source = value};
  if (inner.time) line.time = inner.time;
  if (inner.severity && !line.is_at_least(*inner.severity)) line.severity = inner.severity;
  if (line.host.empty()) line.host = std::move(inner.host);
  if (line.app.empty()) line.app = std::move(inner.app);
  if (line.stack.empty()) line.stack = std::move(inner.stack);
  if (inner.message) line.message = std::move(inner.message);
  return line;
}

bool may_be_otlp(std::string_view value) {
  return value.starts_with('\n') || value.substr(0, 32).contains("\"resourceLogs\"");
}

// Empty for any other value. Protobuf does not name its type, so each entry must have a time.
std::vector<OtlpEntry> otlp_entries_in(std::string_view value) {
  if (!may_be_otlp(value)) return {};
  const bool is_protobuf = value.starts_with('\n');
  auto logs = read_otlp({.body = value,
                         .encoding = is_protobuf ? OtlpEncoding::kProtobuf : OtlpEncoding::kJson,
                         .bytes_max = kUnpackedLogBytesMax});
  if (!logs || logs->rejected > 0 || (is_protobuf && logs->undated > 0)) return {};
  return std::move(logs->entries);
}

bool frames_each_line(const JsonField& field) {
  const PartName* named = part_named(field);
  if (named != nullptr) return named->part != LinePart::kStack;
  return field.is_named("attributes") || field.is_named("attributes.source") ||
         field.is_named("attributes.facility");
}

std::optional<FoundField> find_in_fields(std::string_view text,
                                         const std::function<bool(std::string_view)>& test,
                                         std::size_t depth) {
  std::optional<FoundField> found;
  const auto look = [&](const JsonField& field) {
    if (found || field.path.empty()) return;
    const bool is_string = field.kind == JsonField::Kind::kString;
    if (is_string && depth + 1 < kJsonInStringsMax) {
      found = find_in_fields(field.text, test, depth + 1);
      if (found) return;
    }
    const bool has_value = field.is_scalar() && (is_string || field.text != "null");
    bool matches = has_value && test(field.text);
    if (matches) {
      const PartName* named = part_named(field);
      matches = named == nullptr || named->part != LinePart::kTime ||
                !(parse_zoned_time(field.text) || parse_epoch_time(field.text));
    }
    const JsonStep& last = field.path.back();
    matches =
        matches || (is_string && field.text.contains('\\') && any_plain_reading(field.text, test));
    matches = matches || (!last.index && test(last.name) && !frames_each_line(field));
    if (matches) found = {field.dotted_name(), std::string(field.text)};
  };
  const std::string_view object = json_object_in(text);
  return !object.empty() && visit_json(object, look) ? found : std::nullopt;
}

}  // namespace

LogLine read_log_line(std::string_view value) { return read_line_within(value, 0); }

void visit_log_lines(std::string_view value, const std::function<void(const LogLine&)>& visit) {
  const std::vector<OtlpEntry> entries = otlp_entries_in(value);
  if (entries.empty()) return visit(read_log_line(value));
  for (const OtlpEntry& entry : entries) {
    LogLine line = read_log_line(entry.json);
    if (line.time == 0) line.time = std::nullopt;
    visit(line);
  }
}

std::optional<FoundField> find_in_line(const LogLine& line,
                                       const std::function<bool(std::string_view)>& test,
                                       bool across_fields) {
  if (test(line.text())) return FoundField();
  if (auto found = find_in_fields(line.source, test, 0)) {
    const bool is_shown = !line.message || found->text == line.host || found->text == line.app ||
                          (line.severity && found->text == name_of(*line.severity));
    return is_shown ? FoundField() : found;
  }
  // Syslog cannot tell a tag from a first word with a colon.
  if (!line.app.empty() && test((line.app + ": ").append(line.text()))) return FoundField();
  // A line without a message is printed whole, so a match may span its fields.
  if ((across_fields || !line.has_message_member) &&
      (test(line.source) || any_plain_reading(line.source, test))) {
    return FoundField();
  }
  return std::nullopt;
}

bool has_words_verbatim(std::string_view value) {
  if (may_be_otlp(value) || value.contains("\\u")) return false;
  // journald's array of bytes begins before the next quote, also in JSON within a string.
  constexpr std::string_view kName = "MESSAGE";
  for (std::size_t at = value.find(kName); at != std::string_view::npos; at = value.find(kName)) {
    value.remove_prefix(at + kName.size());
    value.remove_prefix(std::min(value.size(), value.find_first_not_of('\\')));
    if (value.starts_with('"') && value.substr(0, value.find('"', 1)).contains('[')) return false;
  }
  return true;
}

std::string_view longest_verbatim_word(std::string_view text) {
  // What a short escape stands for, and what a reading may have other spaces around.
  constexpr std::string_view kBreaks = "\"\\/\b\f\n\r\t{}[]:,";
  std::string_view longest;
  while (!text.empty()) {
    std::string_view word = text.substr(0, text.find_first_of(kBreaks));
    text.remove_prefix(std::min(text.size(), word.size() + 1));
    word.remove_prefix(std::min(word.size(), word.find_first_not_of(' ')));
    if (word.size() > longest.size()) longest = word;
  }
  return longest;
}

}  // namespace moldau::logformat
