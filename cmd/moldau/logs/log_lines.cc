// Reads log entries, filters them, and makes their lines.
#include "cmd/moldau/logs/log_lines.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include <re2/re2.h>

#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/records/record_filter.h"

namespace moldau::cmd {
namespace {

std::string_view log_field(const boost::json::object& entry, std::string_view name) {
  const boost::json::value* value = entry.if_contains(name);
  return value != nullptr && value->is_string() ? std::string_view(value->get_string()) : "";
}

bool fits_any_pattern(const std::vector<std::string>& patterns, std::string_view text) {
  return patterns.empty() || std::ranges::any_of(patterns, [text](const std::string& pattern) {
           return matches_pattern(pattern, text);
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

bool LogMatcher::passes(const logformat::LogEntry& entry) const {
  if (entry.time < query_.since || entry.time >= query_.until) return false;
  if (query_.severity && (!entry.severity || *entry.severity > *query_.severity)) return false;
  if (!fits_any_pattern(query_.hosts, entry.host) || !fits_any_pattern(query_.apps, entry.app)) {
    return false;
  }
  return query_.grep == nullptr ||
         re2::RE2::PartialMatch({entry.message.data(), entry.message.size()}, *query_.grep);
}

std::string LogMatcher::shown(const logformat::LogEntry& entry) const {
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
  return line;
}

std::optional<FoundLine> LogMatcher::match(std::string_view value, base::Timestamp written) {
  boost::json::monotonic_resource memory(buffer_.data(), buffer_.size());
  boost::json::error_code error;
  parser_.reset(&memory);
  parser_.write(value.data(), value.size(), error);
  const boost::json::value document = error ? boost::json::value() : parser_.release();
  parser_.reset();
  const boost::json::object* object = document.if_object();
  const boost::json::value* message = object == nullptr ? nullptr : object->if_contains("message");
  const bool is_entry = message != nullptr && message->is_string();
  constexpr std::int64_t kLatest = std::numeric_limits<std::int64_t>::max() / 1000 - 1;
  logformat::LogEntry entry{.time = std::clamp<std::int64_t>(written.value(), 0, kLatest) * 1000,
                            .message = value};
  if (is_entry) {
    entry = {.time = logformat::parse_rfc3339(log_field(*object, "time")).value_or(entry.time),
             .host = log_field(*object, "host"),
             .app = log_field(*object, "app"),
             .severity = logformat::severity_named(log_field(*object, "severity")),
             .message = message->get_string()};
  }
  if (!passes(entry)) return std::nullopt;
  FoundLine found{.time = entry.time, .text = {}};
  if (!query_.json) {
    found.text = shown(entry);
  } else if (is_entry) {
    found.text = json_text(document);
  } else {
    logformat::EntryWriter(found.text, entry).finish();
  }
  found.text += '\n';
  return found;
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
