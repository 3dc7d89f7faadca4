// Reads log entries, filters them, and makes their lines.
#include "cmd/moldau/logs/log_lines.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include <boost/json.hpp>
#include <re2/re2.h>

#include "base/utf8.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"

namespace moldau::cmd {
namespace {

// Valid JSON on one line. Its numbers keep their text, which a parsed document would round.
std::string compact_log_json(std::string_view json) {
  std::string line;
  for (std::size_t at = 0; at < json.size(); ++at) {
    if (json[at] != '"') {
      if (json[at] > ' ') line += json[at];
      continue;
    }
    const std::size_t from = at++;
    while (at < json.size() && json[at] != '"') at += json[at] == '\\' ? 2U : 1U;
    logformat::visit_json(json.substr(from, at + 1 - from),
                          [&line](const auto& string) { append_json_string(string.text, line); });
  }
  return line;
}

// A line with a member "message" stays as it is. Another gets our form, with its members as the
// attributes.
std::string log_json(const logformat::LogLine& line, logformat::LogEntry entry) {
  const auto is_strict = [](std::string_view text) {
    boost::json::error_code error;
    return boost::json::parse(text, error).is_object();
  };
  std::string object(logformat::json_object_in(line.source));
  if (!is_strict(object)) {
    object = logformat::mended_json(base::with_valid_utf8(object),
                                    boost::json::parse_options().max_depth);
    if (!is_strict(object)) object.clear();
  }
  if (!object.empty() && line.has_message_member) return compact_log_json(object);
  const bool has_members = !object.empty() && line.message;
  if (!has_members) entry.message = line.source;
  std::string json;
  logformat::EntryWriter writer(json, entry);
  if (has_members) {
    logformat::visit_json(compact_log_json(object), [&writer](const logformat::JsonField& member) {
      if (member.path.size() != 1) return;
      std::string quoted;
      if (member.kind == logformat::JsonField::Kind::kString)
        append_json_string(member.text, quoted);
      writer.add_json(member.path[0].name, quoted.empty() ? member.text : quoted);
    });
  }
  writer.finish();
  return json;
}

bool fits_any_pattern(const std::vector<std::string>& patterns, std::string_view text) {
  return patterns.empty() || std::ranges::any_of(patterns, [text](const std::string& pattern) {
           return logformat::matches_pattern(pattern, text);
         });
}

}  // namespace

std::expected<std::shared_ptr<const re2::RE2>, std::string> compile_grep(const std::string& pattern,
                                                                         bool ignore_case) {
  re2::RE2::Options options;
  options.set_log_errors(false);
  options.set_case_sensitive(!ignore_case);
  auto compiled = std::make_shared<const re2::RE2>(pattern, options);
  if (compiled->ok()) return compiled;
  return std::unexpected("--grep is not a valid RE2 regular expression: " + compiled->error());
}

LogMatcher::LogMatcher(LogQuery query)
    : query_(std::move(query)),
      screen_(query_.grep != nullptr ? GrepScreen(*query_.grep) : GrepScreen()) {}

bool LogMatcher::passes(const logformat::LogLine& line, logformat::Microseconds written) {
  const auto is_within = [this](logformat::Microseconds time) {
    return time >= query_.since && time < query_.until;
  };
  const bool in_time =
      (query_.clock != LogClock::kRecord && is_within(line.time.value_or(written))) ||
      (query_.clock != LogClock::kSender && is_within(written));
  if (!in_time) return false;
  const bool wanted = (!query_.severity || !line.severity || line.is_at_least(*query_.severity)) &&
                      fits_any_pattern(query_.hosts, line.host) &&
                      fits_any_pattern(query_.apps, line.app);
  if (!wanted && query_.fields.is_understood()) return false;
  return query_.fields.passes(line.source) && wanted;
}

std::string LogMatcher::shown(const logformat::LogEntry& entry,
                              const logformat::FoundField& found) const {
  using logformat::Severity;
  std::string line;
  logformat::append_time(line, entry.time);
  line.erase(line.size() - 4, 3);  // to milliseconds
  for (const std::string_view word : {entry.host, entry.app}) {
    line += ' ';
    append_escaped(word.empty() ? "-" : word, Escape::kLine, line);
  }
  std::string severity(entry.severity ? name_of(*entry.severity) : "-");
  if (query_.colour && entry.severity && *entry.severity <= Severity::kWarning) {
    severity =
        coloured(severity, *entry.severity == Severity::kWarning ? Colour::kYellow : Colour::kRed);
  }
  line += " " + severity + " ";
  append_escaped(entry.message, Escape::kLine, line);
  if (!found.name.empty()) append_escaped(" " + found.name + "=" + found.text, Escape::kLine, line);
  return line;
}

std::vector<FoundLine> LogMatcher::match(std::string_view value, base::Timestamp written) {
  // A line that does not match may still have a field that a warning would call missing.
  if (query_.fields.is_understood() && screen_.rules_out(value)) return {};
  constexpr std::int64_t kLatest = std::numeric_limits<std::int64_t>::max() / 1000 - 1;
  const logformat::Microseconds at = std::clamp<std::int64_t>(written.value(), 0, kLatest) * 1000;
  const auto greps = [this](std::string_view text) {
    return re2::RE2::PartialMatch({text.data(), text.size()}, *query_.grep);
  };
  std::vector<FoundLine> lines;
  logformat::visit_log_lines(value, [&](const logformat::LogLine& line) {
    if (!passes(line, at)) return;
    const auto found = query_.grep == nullptr
                           ? logformat::FoundField()
                           : find_in_line(line, greps, query_.grep->pattern().contains('"'));
    if (!found) return;
    if (query_.severity && !line.severity) {
      ++unrated_;
      return;
    }
    const logformat::LogEntry entry{
        .time = query_.clock == LogClock::kRecord ? at : line.time.value_or(at),
        .host = line.host,
        .app = line.app,
        .severity = line.severity,
        .message = line.text()};
    lines.push_back(
        {entry.time, (query_.json ? log_json(line, entry) : shown(entry, *found)) + "\n"});
  });
  return lines;
}

std::vector<std::string> LogMatcher::take_warnings() {
  std::vector<std::string> warnings;
  if (unrated_ > 0 && !std::exchange(told_of_unrated_, true)) {
    warnings.push_back("--severity has left out " + std::to_string(unrated_) +
                       (unrated_ == 1 ? " line" : " lines") +
                       " in which no severity was found, as in plain text; search those with "
                       "--grep or --field instead");
  }
  for (const auto& [evidence, warning] : query_.fields.findings("line")) {
    if (!warning.empty() && field_warnings_.insert(warning).second) warnings.push_back(warning);
  }
  return warnings;
}

bool LogSorter::is_later(const Held& a, const Held& b) {
  return std::tie(a.line.time, a.number) > std::tie(b.line.time, b.number);
}

void LogSorter::add(FoundLine line) {
  bytes_ += sizeof(Held) + line.text.size();
  heap_.push_back({std::move(line), added_++});
  std::ranges::push_heap(heap_, &is_later);
}

void LogSorter::release(logformat::Microseconds up_to, std::size_t bytes_kept, std::string& out) {
  while (!heap_.empty() && (bytes_ > bytes_kept || heap_.front().line.time <= up_to)) {
    std::ranges::pop_heap(heap_, &is_later);
    out += heap_.back().line.text;
    bytes_ -= sizeof(Held) + heap_.back().line.text.size();
    heap_.pop_back();
  }
}

}  // namespace moldau::cmd
