// Decodes, filters and cuts one record.
#include "web/internal/shown_record.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include <fmt/core.h>

#include "base/utf8.h"

namespace moldau::web {
namespace {

constexpr std::size_t kShownNameBytesMax = 256;
constexpr std::size_t kTestedSchemasMax = 128;

std::optional<ShownBytes> shown_bytes(std::optional<base::Bytes> bytes, std::size_t bytes_max) {
  if (!bytes) return std::nullopt;
  return ShownBytes{.first = std::string(base::as_text(*bytes).substr(0, bytes_max)),
                    .size = bytes->size()};
}

std::vector<ShownHeader> shown_headers(const record::RecordView& record) {
  std::vector<ShownHeader> headers;
  std::size_t room = kShownKeyBytesMax;
  for (const record::HeaderView& header : record.headers()) {
    if (headers.size() == kShownHeadersMax || header.key.size() >= room) break;
    room -= header.key.size();
    headers.push_back({.key = std::string(header.key), .value = shown_bytes(header.value, room)});
    room -= std::min(room, header.value.value_or(base::Bytes()).size());
  }
  return headers;
}

std::string first_text(std::string_view text, std::size_t bytes_max) {
  return std::string(base::utf8_prefix(text, bytes_max));
}

}  // namespace

std::string_view RecordChoice::Part::text() const {
  if (decoding && decoding->state == Decoding::State::kDone) return decoding->text;
  return base::as_text(bytes.value_or(base::Bytes()));
}

std::optional<ShownBytes> RecordChoice::Part::shown(std::size_t bytes_max) const {
  auto shown = shown_bytes(bytes, bytes_max);
  if (!shown || !decoding) return shown;
  const bool done = decoding->state == Decoding::State::kDone;
  shown->decoding = {.state = decoding->state,
                     .schema = decoding->schema,
                     .format = decoding->format,
                     .text = first_text(decoding->text, done ? bytes_max : kShownKeyBytesMax),
                     .message = decoding->message};
  shown->decoded_size = decoding->text.size();
  return shown;
}

RecordChoice::RecordChoice(ScanOptions options)
    : options_(std::move(options)),
      unused_fields_(options_.fields),
      search_(options_.text),
      key_(options_.key.value_or(""), logformat::WholeMatch::Stars::kAreStars) {}

RecordChoice::Part RecordChoice::part_of(const record::RecordView& record, bool is_key) {
  Part part{.bytes = is_key ? record.key : record.value, .decoding = std::nullopt};
  if (!part.bytes || options_.decode == nullptr) return part;
  std::optional<base::Bytes> named;
  if (record.header_count > 0) {
    for (const record::HeaderView& header : record.headers()) {
      if (header.key == (is_key ? serde::kKeySchemaHeader : serde::kValueSchemaHeader)) {
        named = header.value;
      }
    }
  }
  part.decoding = options_.decode(*part.bytes, named);
  if (part.decoding && part.is(Decoding::State::kWaits)) awaited_ = part.decoding->schema;
  return part;
}

bool RecordChoice::has_key(const Part& key) const {
  if (!options_.key) return true;
  if (!key.bytes) return false;
  if (key_.matches(base::as_text(*key.bytes))) return true;
  if (!key.is(Decoding::State::kDone)) return false;
  // Nobody types the quotes around a key that is a string.
  bool same = false;
  logformat::visit_json(key.text(), [&](const logformat::JsonField& field) {
    if (field.path.empty()) same = field.text == options_.key;
  });
  return same || key_.matches(key.text());
}

bool RecordChoice::has_text(const record::RecordView& record, const Part& key, const Part& value) {
  const auto holds = [this](std::optional<base::Bytes> bytes) {
    return bytes && search_.is_in(base::as_text(*bytes));
  };
  const auto holds_either = [&](const Part& part) {
    return holds(part.bytes) || (part.is(Decoding::State::kDone) && search_.is_in(part.text()));
  };
  if (options_.text.empty() || holds_either(value) || holds_either(key)) return true;
  // journald writes a message with control characters as numbers.
  if (value.text().contains("\"MESSAGE\"") &&
      search_.is_in(logformat::read_log_line(value.text()).text())) {
    return true;
  }
  return record.header_count > 0 &&
         std::ranges::any_of(record.headers(), [&](const record::HeaderView& header) {
           return holds(base::as_bytes(header.key)) || holds(header.value);
         });
}

bool RecordChoice::read_lines(std::string_view value, std::optional<ShownLog>& log) {
  std::size_t passing = 0;
  bool has_match = false;
  logformat::visit_log_lines(value, [&](const logformat::LogLine& line) {
    if (!options_.fields.passes(line.source)) return;
    if (options_.severity && line.severity && !line.is_at_least(*options_.severity)) return;
    if (options_.severity && !line.severity) {
      met_unrated_ = true;
      return;
    }
    ++passing;
    // One of these alone is too common in other records.
    const std::array marks{line.severity.has_value(), line.message.has_value(), !line.host.empty()};
    if (has_match || std::ranges::count(marks, true) < 2) return;
    has_match = options_.text.empty() || search_.is_in(line.source);
    if (log && !has_match) return;
    log = {.time = line.time,
           .severity = line.severity,
           .host = first_text(line.host, kShownNameBytesMax),
           .app = first_text(line.app, kShownNameBytesMax),
           .message = first_text(line.text(), options_.bytes_max),
           .stack = first_text(line.stack, options_.bytes_max)};
  });
  if (log) log->lines = passing;
  return passing > 0;
}

void RecordChoice::note_fields(const Part& value) {
  if (unused_fields_.test_count() == 0 || fields_by_schema_.size() == kTestedSchemasMax) return;
  if (!value.decoding || !value.is(Decoding::State::kDone)) return;
  auto& fields =
      fields_by_schema_.try_emplace(value.decoding->schema, unused_fields_).first->second;
  if (!fields.is_understood()) std::ignore = fields.passes(value.text());
}

std::string RecordChoice::doubt_of_fields() const {
  constexpr auto kNoField = logformat::FieldEvidence::kNoField;
  const auto all = options_.fields.findings("value");
  for (const auto& [schema, fields] : fields_by_schema_) {
    const auto own = fields.findings("value");
    for (std::size_t i = 0; i < own.size(); ++i) {
      if (own[i].evidence != kNoField || all[i].evidence <= kNoField) continue;
      return fmt::format(
          "the searched values of the schema with the {} lack {}; if it was renamed, test both "
          "names, as in `old=1 or new=1`",
          serde::describe(schema),
          own.size() == 1 ? "the filter's field" : fmt::format("the field of test {}", i + 1));
    }
  }
  return "";
}

std::optional<ShownRecord> RecordChoice::take(base::PartitionIndex partition,
                                              const record::RecordView& record) {
  const auto passed_over = [this](const Part& part) {
    if (undecoded_.empty() && part.decoding && part.is(Decoding::State::kFailed)) {
      undecoded_ = first_text(part.decoding->text, kShownKeyBytesMax);
    }
    return std::nullopt;
  };
  awaited_.reset();
  const Part key = part_of(record, true);
  if (awaited_) return std::nullopt;
  if (!has_key(key)) return passed_over(key);
  const Part value = part_of(record, false);
  if (awaited_) return std::nullopt;
  note_fields(value);
  if (!has_text(record, key, value)) {
    if (!options_.fields.is_understood()) std::ignore = options_.fields.passes(value.text());
    return passed_over(value.is(Decoding::State::kFailed) ? value : key);
  }
  std::optional<ShownLog> log;
  if (!read_lines(value.text(), log)) return passed_over(value);
  return ShownRecord{.partition = partition,
                     .offset = record.offset,
                     .time = record.timestamp,
                     .key = key.shown(kShownKeyBytesMax),
                     .value = value.shown(options_.bytes_max),
                     .headers = shown_headers(record),
                     .header_count = static_cast<std::size_t>(record.header_count),
                     .log = std::move(log)};
}

}  // namespace moldau::web
