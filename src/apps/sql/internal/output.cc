// From the columns of a row to a record, and what is checked on the way.
#include "sql/internal/output.h"

#include <limits>

#include <fmt/core.h>

#include "base/hex_text.h"
#include "base/json_escapes.h"
#include "base/result.h"
#include "serde/framing.h"
#include "sql/internal/json_walk.h"

namespace moldau::sql::internal {
namespace {

constexpr std::size_t kBlockBytes = std::size_t{64} << 10;
// At most, of a batch with one record; and of a header beside its name and value.
constexpr std::size_t kFramingBytes = 96;
constexpr std::size_t kHeaderFramingBytes = 10;
constexpr std::size_t kReasonBytesMax = 1000;

// Nothing for null, and for an object that has no hex digits.
std::optional<std::string> header_value_of(std::string_view json) {
  if (json == "null") return std::nullopt;
  std::string value;
  if (json[0] == '"') {
    base::append_json_unescaped(value, json.substr(1, json.size() - 2));
  } else if (JsonMembers members; json[0] == '{' && walk_json(json, &members)) {
    const std::optional<JsonPath> hex = JsonPath::parse("hex");
    const std::string_view digits = hex ? hex->find(json, members).value : "";
    if (digits.empty() || digits[0] == '{') return std::nullopt;
    const std::optional<std::string> text = header_value_of(digits);
    return text ? base::bytes_of_hex(*text) : std::nullopt;
  } else {
    append_plain_json(value, json, Respell::kNames);
  }
  return value;
}

}  // namespace

Result<Output> Output::create(Query& query, Target target) {
  Output output(query, std::move(target));
  Columns& columns = output.columns_;
  std::optional<std::size_t> offset;  // of SELECT *; the broker gives a new one
  const std::initializer_list<std::pair<const char*, std::optional<std::size_t>*>> known{
      {"key", &columns.key},
      {"value", &columns.value},
      {"headers", &columns.headers},
      {"timestamp", &columns.timestamp},
      {"partition", &columns.partition},
      {"offset", &offset}};
  for (std::size_t i = 0; i < query.columns().size(); ++i) {
    const std::string& name = query.columns()[i];
    const auto* found = std::ranges::find_if(
        known, [&](const auto& one) { return sqlite3_stricmp(one.first, name.c_str()) == 0; });
    if (found == known.end()) {
      return fail(ErrorKind::kQuery,
                  "the column " + name +
                      " is no part of a record: name the columns key, value, headers, timestamp or "
                      "partition, and gather fields with json_object('a', a, 'b', b) AS value");
    }
    if (found->second->has_value()) return fail(ErrorKind::kQuery, "two columns are named " + name);
    *found->second = i;
  }
  if (!columns.value)
    return fail(ErrorKind::kQuery, "--into needs a column named value: ... AS value");
  if (output.target_.compacted && !columns.key) {
    return fail(ErrorKind::kQuery, "the query has no key, which the compacted topic " +
                                       output.target_.topic.value() + " needs: ... AS key");
  }
  return output;
}

base::Bytes Output::keep(base::Bytes bytes) {
  if (blocks_.empty() || blocks_.back().capacity() - blocks_.back().size() < bytes.size()) {
    blocks_.emplace_back().reserve(std::max(kBlockBytes, bytes.size()));
  }
  std::string& block = blocks_.back();
  block += base::as_text(bytes);
  bytes_ += bytes.size();
  return std::as_bytes(std::span(block)).last(bytes.size());
}

std::optional<base::Bytes> Output::keep_column(std::optional<std::size_t> column) {
  const std::optional<base::Bytes> bytes = column ? query_->bytes(*column) : std::nullopt;
  return bytes ? std::optional(keep(*bytes)) : std::nullopt;
}

Result<std::optional<std::int64_t>> Output::number_in(std::optional<std::size_t> column,
                                                      std::int64_t most) const {
  if (!column) return std::nullopt;
  const Value value = query_->value(*column);
  if (value.type == Value::Type::kNull) return std::nullopt;
  if (value.type == Value::Type::kInteger && value.integer >= 0 && value.integer <= most) {
    return value.integer;
  }
  const bool varies = query_->form_of(*column) == ColumnForm::kAny;
  return fail(varies ? ErrorKind::kRecord : ErrorKind::kQuery,
              fmt::format("the column {} is no whole number from 0 to {}",
                          query_->columns()[*column], most));
}

Result<void> Output::read_headers(base::Bytes json, std::vector<record::NewHeader>& into) {
  const std::string text(base::as_text(json));
  const std::string_view root = json_text_in(text);
  JsonMembers members;
  bool valid = walk_json(root, &members) && (root[0] == '{' || (root[0] == '[' && members.empty()));
  for (const JsonMember& member : members) {
    const std::optional<std::string> value = header_value_of(member.value);
    valid = valid && (value || member.value == "null");
    if (!valid) break;
    std::string name;
    base::append_json_unescaped(name, member.name);
    into.push_back({.key = base::as_text(keep(base::as_bytes(name))),
                    .value = value ? std::optional(keep(base::as_bytes(*value))) : std::nullopt});
    bytes_ += kHeaderFramingBytes;
  }
  if (valid) return {};
  const bool varies = query_->form_of(columns_.headers.value_or(0)) != ColumnForm::kLiteral;
  return fail(varies ? ErrorKind::kRecord : ErrorKind::kQuery,
              R"(the column headers is no JSON object like {"a":"text","b":{"hex":"00ff"}})");
}

// A header that names a schema belongs to the bytes that it came with. One that the query has
// written itself stays.
Result<void> Output::carry_schema_header(const Row& source, Column part,
                                         const record::NewRecord& made,
                                         std::vector<record::NewHeader>& headers) {
  const std::optional<std::size_t> column = part == kKey ? columns_.key : columns_.value;
  const std::optional<base::Bytes> bytes = part == kKey ? made.key : made.value;
  if (!column || !bytes) return {};
  const std::string_view name = part == kKey ? serde::kKeySchemaHeader : serde::kValueSchemaHeader;
  CopiedHeaders& copied = query_->copied_headers();
  const std::optional<std::string> own = TRY(copied.header_of(*column, part, *bytes));
  if (const auto given = schema_client::last_header({.headers = headers}, name)) {
    if (own == base::as_text(*given)) return {};
    // The query may have read the headers alone.
    TRY(copied.note(query_->stream(), source, part));
    if (!TRY(copied.describes_binary(base::as_text(*given)))) return {};
    std::erase_if(headers, [name](const record::NewHeader& one) { return one.key == name; });
  }
  if (!own) return {};
  headers.push_back({.key = name, .value = keep(base::as_bytes(*own))});
  bytes_ += kHeaderFramingBytes + name.size();
  return {};
}

// A refusal that is foreseen costs no aborted transaction.
Result<void> Output::ask_target(const Row& source, const record::NewRecord& made,
                                std::size_t bytes) {
  if (bytes > target_.batch_bytes_max) {
    return fail(ErrorKind::kRecord,
                fmt::format("a row of {} bytes is over the {} that max.message.bytes allows for {}",
                            bytes, target_.batch_bytes_max, target_.topic.view()));
  }
  if (auto why = target_.refusal(made)) return fail(ErrorKind::kRecord, std::move(*why));
  if (!now_) return {};
  if (auto why = target_.expiry(made.timestamp, *now_))
    return fail(ErrorKind::kRecord, *why + ". Or leave such records out with WHERE");
  using schema_client::Expectation;
  const auto expected = columns_.timestamp ? Expectation::kTimestamp : Expectation::kContent;
  for (const std::string& text : warnings_.of(target_, made, *now_, expected)) {
    query_->warn(text, "at " + place_of(query_->stream(), source) + ": " + text);
  }
  return {};
}

Result<void> Output::add_row(const Row& source) {
  const std::size_t bytes_before = bytes_;
  bytes_ += kFramingBytes;
  const auto time = TRY(number_in(columns_.timestamp, std::numeric_limits<std::int64_t>::max()));
  OutputRecord made{.record = {.timestamp = time ? base::Timestamp(*time) : source.record.timestamp,
                               .key = keep_column(columns_.key),
                               .value = keep_column(columns_.value)}};
  if (const auto partition = TRY(number_in(columns_.partition, target_.partitions - 1))) {
    made.partition = base::PartitionIndex(static_cast<std::int32_t>(*partition));
  } else if (!made.record.key) {
    // So that the records of a partition stay in order.
    made.partition = base::PartitionIndex(source.partition.value() % target_.partitions);
  }
  std::vector<record::NewHeader> headers;
  if (const auto json = columns_.headers ? query_->bytes(*columns_.headers) : std::nullopt) {
    TRY(read_headers(*json, headers));
  }
  for (const Column part : {kKey, kValue}) {
    TRY(carry_schema_header(source, part, made.record, headers));
  }
  if (!headers.empty()) made.record.headers = headers_.emplace_back(std::move(headers));
  TRY(ask_target(source, made.record, bytes_ - bytes_before));
  if (!made.record.value && source.record.value && !std::exchange(told_of_tombstone_, true)) {
    query_->warn("tombstone", "the column value is NULL for the record at " +
                                  place_of(query_->stream(), source) +
                                  ", which writes a tombstone; WHERE leaves a record out");
  }
  if (made.record.value && !source.record.value && !std::exchange(told_of_lost_tombstone_, true)) {
    query_->warn("lost tombstone",
                 "the record at " + place_of(query_->stream(), source) +
                     " is a tombstone, and the query writes a value for it, which deletes no key; "
                     "iif(value IS NULL, NULL, ...) AS value keeps a tombstone, and WHERE value IS "
                     "NOT NULL leaves it out");
  }
  records_.push_back(made);
  return {};
}

Result<void> Output::add_rows_of(const Row& source) {
  const std::size_t records_before = records_.size();
  const std::size_t bytes_before = bytes_;
  query_->begin(source);
  for (;;) {
    Result<bool> stepped = query_->step();
    if (stepped && !*stepped) return {};
    if (!stepped) {
      records_.resize(records_before);
      return std::unexpected(std::move(stepped).error());
    }
    Result<void> added = add_row(source);
    if (added && bytes_ - bytes_before > kOutputBytesMax) {
      added = fail(ErrorKind::kRecord,
                   fmt::format("the rows of one record are over {} bytes", kOutputBytesMax));
    }
    if (added) continue;
    records_.resize(records_before);
    added.error().message += ", at " + place_of(query_->stream(), source);
    return added;
  }
}

void Output::add_dead_letter(const Row& source, const std::string& reason, LetterForm form) {
  const auto kept = [this](const std::optional<base::Bytes>& bytes) {
    return bytes ? std::optional(keep(*bytes)) : std::nullopt;
  };
  std::vector<record::NewHeader>& headers = headers_.emplace_back();
  std::vector<std::pair<std::string_view, std::string>> about{
      {"moldau.error", reason.substr(0, kReasonBytesMax)},
      {"moldau.topic", query_->stream().value()},
      {"moldau.partition", std::to_string(source.partition.value())},
      {"moldau.offset", std::to_string(source.record.offset.value())}};
  if (form.restamped) {
    about.emplace_back("moldau.timestamp", std::to_string(source.record.timestamp.value()));
  }
  std::size_t bytes = kFramingBytes + source.record.size;
  for (const auto& [name, text] : about) bytes += kHeaderFramingBytes + name.size() + text.size();
  // The topic would refuse it at each start, and the query would never get past it.
  const bool fits = bytes <= form.bytes_max;
  for (const record::HeaderView& header : source.record.headers()) {
    if (!fits) break;
    headers.push_back(
        {.key = base::as_text(keep(base::as_bytes(header.key))), .value = kept(header.value)});
  }
  if (!fits) headers.push_back({.key = "moldau.omitted", .value = keep(base::as_bytes("true"))});
  for (const auto& [name, text] : about) {
    headers.push_back({.key = name, .value = keep(base::as_bytes(text))});
  }
  bytes_ += kFramingBytes + kHeaderFramingBytes * headers.size();
  records_.push_back(
      {.dead = true,
       .record = {.timestamp = form.restamped ? base::kNoTimestamp : source.record.timestamp,
                  .key = fits ? kept(source.record.key) : std::nullopt,
                  .value = fits ? kept(source.record.value) : std::nullopt,
                  .headers = headers}});
}

void Output::clear() {
  records_.clear();
  blocks_.clear();
  headers_.clear();
  bytes_ = 0;
}

}  // namespace moldau::sql::internal
