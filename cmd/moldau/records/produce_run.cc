#include "cmd/moldau/records/produce_run.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <unistd.h>

#include "base/text.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/common/topic_lookup.h"
#include "rt/sleep.h"

namespace moldau::cmd {
namespace {

using client::ClientErrorKind;
using client::ClientResult;

constexpr std::size_t kFailedBatchesShownMax = 20;

// Whether position `at` of the line lies between an opening and a closing quote.
bool is_inside_quotes(std::string_view line, std::size_t at) {
  // Further on, a single quote is more often an apostrophe.
  const char quote = line.starts_with('\'') ? '\'' : '"';
  if (!line.substr(0, at).contains(quote)) return false;
  bool inside = false;
  for (std::size_t i = 0; i < at; ++i) {
    // A quote behind a digit or a letter opens nothing, as in 5" disk.
    const bool may_open = i == 0 || std::isalnum(static_cast<unsigned char>(line[i - 1])) == 0;
    if (line[i] == quote) inside = !inside && may_open;
    if (line[i] == '\\' && inside) ++i;
  }
  return inside && line.substr(at).contains(quote);
}

// As the first colon of {"id":7}:{"n":1} is.
bool is_inside_object(std::string_view line, std::size_t at) {
  if (!line.starts_with('{') || !line.substr(0, at).contains('"')) return false;
  int depth = 0;
  bool quoted = false;
  for (std::size_t i = 0; i < at; ++i) {
    if (line[i] == '"') quoted = !quoted;
    if (line[i] == '{' && !quoted) ++depth;
    if (line[i] == '}' && !quoted) --depth;
    if (line[i] == '\\') ++i;
  }
  return depth > 0;
}

csv::Typing csv_typing_of(const std::optional<SchemaEncoding>& encoding) {
  if (!encoding) return {};
  return {.schema = encoding->loaded().schema.get(), .message = encoding->options().message};
}

// What a producer hears once its coordinator has aborted the transaction.
bool may_mean_timeout(wire::ErrorCode code) {
  using enum wire::ErrorCode;
  return code == kInvalidProducerEpoch || code == kProducerFenced || code == kInvalidTxnState ||
         code == kInvalidProducerIdMapping || code == kTransactionAbortable;
}

}  // namespace

ProduceRun::ProduceRun(client::Cluster& cluster, ProducePlan plan)
    : cluster_(&cluster),
      loop_(&cluster.loop()),
      plan_(std::move(plan)),
      json_({.keys = plan_.key_encoding.has_value(), .values = plan_.value_encoding.has_value()}),
      progress_(*loop_, plan_.progress),
      began_(loop_->now()) {
  for (const bool is_key : {true, false}) {
    std::optional<SchemaEncoding>& encoding = is_key ? plan_.key_encoding : plan_.value_encoding;
    if (!encoding) continue;
    encoded_.push_back({.is_key = is_key,
                        .encoding = &*encoding,
                        .lines = {*plan_.registry, *encoding, is_key ? "--key-" : "--"}});
  }
}

// Before anything is sent: whoever corrects a name or converts a file, and starts again, sends no
// record twice.
rt::Task<ClientResult<void>> ProduceRun::check_inputs() {
  const bool of_files = !plan_.files.empty();
  for (const std::string& path : of_files ? plan_.files : plan_.inputs) {
    if (path != "-" && ::access(path.c_str(), R_OK) != 0) {
      co_return client::fail(ClientErrorKind::kUsage,
                             "cannot read " + path + ": " + std::strerror(errno));
    }
    const auto checked =
        co_await LineInput::check_encoding(loop_, path, of_files ? file_options() : plan_.lines);
    if (!checked) co_return stop_at_input(checked.error());
  }
  co_return {};
}

LineOptions ProduceRun::file_options() const {
  return {.raw = !plan_.value_encoding, .is_text = plan_.value_encoding.has_value()};
}

rt::Task<ClientResult<void>> ProduceRun::open_producer() {
  CO_TRY(co_await check_inputs());
  CO_TRY(co_await find_or_create_topic(cluster_, plan_.topic));
  // A registry that has given a schema is known to respond.
  target_ = CO_TRY(co_await schema_client::ask_target(cluster_, plan_.topic,
                                                      encoded_.empty() ? nullptr : plan_.registry));
  client::ProducerOptions& options = plan_.producer;
  // A record that is too large is then alone in its batch. Half, because a codec can add bytes.
  if (plan_.fits_batches)
    options.batch_bytes = std::min(options.batch_bytes, target_.batch_bytes_max / 2);
  const auto delivered = [this](const client::Delivery& delivery) { take(delivery); };
  if (plan_.transaction) {
    transactional_ = std::make_unique<client::TransactionalProducer>(*cluster_, *plan_.transaction,
                                                                     options, delivered);
  } else {
    producer_ = std::make_unique<client::Producer>(*cluster_, options, delivered);
  }
  co_return {};
}

rt::Task<ClientResult<void>> ProduceRun::run() {
  Result sent = co_await open_producer();
  if (sent) sent = co_await send_all();
  if (transactional_ != nullptr) {
    sent = co_await end_transactions(std::move(sent));
  } else if (producer_ != nullptr) {
    static_cast<void>(co_await producer_->flush());  // take() has heard of a failure
    co_await producer_->close();
  }
  progress_.clear();
  if (!sent && input_failed_) sent.error().message += "; " + how_to_resume();
  if (producer_ != nullptr) sent = with_failures(std::move(sent));
  result_.failed += result_.sent.records - result_.delivered;
  result_.took = loop_->now() - began_;
  co_return sent;
}

void ProduceRun::take(const client::Delivery& delivery) {
  if (delivery.base_offset) {
    if (producer_ != nullptr) result_.delivered += delivery.tags.size();
    return;
  }
  // The later batches of a transaction fail because the first has.
  if (transactional_ != nullptr && !failures_.empty()) return;
  if (++failed_batches_ <= kFailedBatchesShownMax) failures_.push_back(places_.explain(delivery));
}

ClientResult<void> ProduceRun::with_failures(Result sent) {
  if (failed_batches_ > failures_.size()) {
    const auto more = failed_batches_ - failures_.size();
    failures_.back().message += "; " + human_count(more) + " more " +
                                base::plural(more, "batch has", "batches have") + " failed";
  }
  if (!sent) failures_.push_back(std::move(sent).error());
  if (failures_.empty()) return {};
  for (const client::ClientError& error : std::span(failures_).first(failures_.size() - 1)) {
    if (error.kind != ClientErrorKind::kStopped) print_error(error.message);
  }
  return std::unexpected(failures_.back());
}

std::unexpected<client::ClientError> ProduceRun::stop_at_record(std::string message) {
  ++result_.failed;
  return client::fail(ClientErrorKind::kUsage, std::move(message));
}

std::unexpected<client::ClientError> ProduceRun::stop_at_input(std::string message) {
  input_failed_ = true;
  return stop_at_record(std::move(message));
}

// A pipe cannot be checked ahead, so the records before its fault have been sent.
std::string ProduceRun::how_to_resume() const {
  const bool commits = transactional_ != nullptr;
  const std::uint64_t records = commits ? result_.delivered : result_.sent.records;
  const std::string_view verb = commits ? "committed" : "sent";
  if (records == 0) return fmt::format("no record was {}", verb);
  return fmt::format("{} {}, the last from {}: to store none twice, send only {}what follows it",
                     base::counted(records, "record was", "records were"), verb,
                     places_.place_of(commits ? last_committed_ : last_sent_),
                     plan_.lines.is_csv ? "the header and " : "");
}

rt::Task<ClientResult<void>> ProduceRun::commit() {
  CO_TRY(co_await transactional_->commit());
  result_.delivered = result_.sent.records;
  last_committed_ = last_sent_;
  co_return {};
}

rt::Task<ClientResult<void>> ProduceRun::end_transactions(Result sent) {
  if (sent) sent = co_await commit();
  if (!sent && !failures_.empty() && sent.error().code == failures_.front().code &&
      sent.error().kind == failures_.front().kind) {
    sent = std::unexpected(failures_.front());
  }
  const bool is_open = result_.sent.records > result_.delivered;
  const base::Duration timeout = plan_.transaction->timeout;
  if (!sent && is_open && may_mean_timeout(sent.error().code) &&
      loop_->now() - transaction_began_ >= timeout) {
    sent.error().message += "; the transaction has outlasted its --transaction-timeout of " +
                            human_duration(timeout) + ": raise that, or use --commit-every";
  }
  if (!sent && transactional_->in_doubt()) {
    sent.error().message += "; the last transaction may be committed all the same";
  } else if (!sent && is_open) {
    // If this fails too, the coordinator aborts it at its timeout.
    static_cast<void>(co_await transactional_->abort());
    sent.error().message += "; nothing of the last transaction is committed";
  }
  co_await transactional_->close();
  co_return sent;
}

// False also for the record after which a commit is due.
bool ProduceRun::try_send(const InputRecord& record, std::uint64_t line) {
  const client::DeliveryTag tag = places_.tag_of(line);
  const bool taken =
      producer_ != nullptr
          ? producer_->try_send(plan_.topic, record.record, record.partition, tag)
          : result_.sent.records + 1 - result_.delivered != plan_.commit_every &&
                transactional_->try_send(plan_.topic, record.record, record.partition, tag);
  if (taken) count(record, tag);
  return taken;
}

rt::Task<ClientResult<void>> ProduceRun::send(InputRecord record, std::uint64_t line) {
  const client::DeliveryTag tag = places_.tag_of(line);
  Result taken;
  if (producer_ != nullptr) {
    taken = co_await producer_->send(plan_.topic, record.record, record.partition, tag);
  } else {
    taken = co_await transactional_->send(plan_.topic, record.record, record.partition, tag);
  }
  if (!taken) {
    ++result_.failed;
    // A transaction that has failed takes no record, whatever its line.
    if (producer_ != nullptr || transactional_->state() == client::TransactionState::kUsable) {
      taken.error().message.insert(0, places_.place_of(tag) + ": ");
    }
    co_return taken;
  }
  count(record, tag);
  if (transactional_ != nullptr && result_.sent.records - result_.delivered == plan_.commit_every)
    CO_TRY(co_await commit());
  co_return {};
}

rt::Task<ClientResult<void>> ProduceRun::send_all() {
  if (transactional_ != nullptr) CO_TRY(co_await transactional_->init());
  for (const std::string& path : plan_.inputs) {
    if (plan_.lines.is_csv) {
      CO_TRY(co_await send_csv(path));
    } else {
      CO_TRY(co_await send_lines(path));
    }
  }
  for (const std::string& path : plan_.files) CO_TRY(co_await send_file(path));
  co_return {};
}

rt::Task<ClientResult<void>> ProduceRun::send_lines(std::string path) {
  auto input = LineInput::open(path, plan_.lines);
  if (!input) co_return client::fail(ClientErrorKind::kUsage, input.error());
  places_.begin_input(input->name());
  const bool of_json = plan_.json_lines || (plan_.value_encoding && !plan_.empty_is_null);
  csv::Likeness likeness({.path = path, .key_separator = plan_.key_separator});
  for (;;) {
    while (const auto line = input->next_line()) {
      if (of_json && line->find_first_not_of(" \t\r") == std::string_view::npos) continue;
      check_line(*input, *line, likeness);
      if (plan_.rate > 0) co_await keep_rate();
      auto record = record_of(*line);
      if (!record) co_return stop_at_record(input->place() + ": " + record.error());
      if (record->key_from || record->value_from) CO_TRY(co_await fetch_schemas(&*record));
      if (const auto encoded = encode(*record); !encoded) {
        co_return stop_at_record(input->place() + ": " + encoded.error());
      }
      if (target_.cares_for_content() || record->saved || record->record.timestamp != now_) {
        for (const std::string& text : target_warnings(*record)) warn(input->place(), text);
      }
      // Most records need no coroutine of their own.
      if (try_send(*record, input->lines())) continue;
      CO_TRY(co_await send(*record, input->lines()));
      look_at_clock();
    }
    show_progress();
    const auto more = co_await input->read_more(*loop_);
    look_at_clock();
    if (!more) co_return stop_at_input(more.error());
    if (!*more) co_return {};
  }
}

rt::Task<ClientResult<void>> ProduceRun::send_csv(std::string path) {
  auto input = LineInput::open(path, plan_.lines);
  if (!input) co_return client::fail(ClientErrorKind::kUsage, input.error());
  places_.begin_input(input->name());
  csv::Reader reader({.name = input->name(),
                      .key_column = plan_.key_column,
                      .dialect = plan_.dialect,
                      .key = csv_typing_of(plan_.key_encoding),
                      .value = csv_typing_of(plan_.value_encoding)});
  for (;;) {
    const auto more = co_await input->read_more(*loop_);
    look_at_clock();
    if (!more) co_return stop_at_input(more.error());
    reader.append(input->take_text());
    if (!*more) reader.finish();
    CO_TRY(co_await send_rows(&reader));
    if (!*more) co_return {};
    show_progress();
  }
}

// Sends the rows that have arrived whole.
rt::Task<ClientResult<void>> ProduceRun::send_rows(csv::Reader* reader) {
  for (;;) {
    const auto next = reader->next();
    for (const csv::Warning& warning : reader->take_warnings()) warn(warning.place, warning.text);
    if (!next && reader->is_at_row()) co_return stop_at_record(next.error());
    if (!next) co_return client::fail(ClientErrorKind::kUsage, next.error());
    const std::optional<csv::Record> row = *next;
    if (!row) co_return {};
    if (plan_.rate > 0) co_await keep_rate();
    InputRecord record{.record = {.timestamp = stamp_, .value = base::as_bytes(row->value)},
                       .partition = plan_.partition};
    record.record.headers = plan_.headers;
    if (plan_.key) record.record.key = base::as_bytes(*plan_.key);
    if (row->key) record.record.key = base::as_bytes(*row->key);
    if (const auto encoded = encode(record); !encoded) {
      co_return stop_at_record(reader->place() + ": " + encoded.error());
    }
    for (const std::string& text : target_warnings(record)) warn(reader->place(), text);
    if (try_send(record, reader->line())) continue;
    CO_TRY(co_await send(record, reader->line()));
    look_at_clock();
  }
}

rt::Task<ClientResult<void>> ProduceRun::send_file(std::string path) {
  if (plan_.rate > 0) co_await keep_rate();
  look_at_clock();
  auto input = LineInput::open(path, file_options());
  if (!input) co_return client::fail(ClientErrorKind::kUsage, input.error());
  const auto content = co_await input->read_all(loop_, plan_.producer.record_bytes_max);
  if (!content) co_return stop_at_input(content.error());
  const std::string name = std::filesystem::path(path).filename();
  InputRecord record{.record = {.timestamp = stamp_, .value = base::as_bytes(*content)},
                     .partition = plan_.partition};
  if (plan_.key) record.record.key = base::as_bytes(*plan_.key);
  if (plan_.names_are_keys) record.record.key = base::as_bytes(name);
  record.record.headers = plan_.headers;
  if (plan_.empty_is_null && content->empty()) record.record.value.reset();
  if (const auto encoded = encode(record); !encoded) {
    co_return stop_at_record(path + ": " + encoded.error());
  }
  for (const std::string& text : target_warnings(record)) warn(path, text);
  places_.begin_input(input->name());
  CO_TRY(co_await send(record, 0));
  show_progress();
  co_return {};
}

std::expected<InputRecord, std::string> ProduceRun::record_of(std::string_view line) {
  if (plan_.json_lines) {
    InputRecord read = TRY(json_.parse(line));
    if (plan_.partition || plan_.partitions_anew) read.partition = plan_.partition;
    if (auto why = target_.expiry(read.record.timestamp, now_))
      return std::unexpected(std::move(*why));
    if (read.record.timestamp == base::kNoTimestamp) read.record.timestamp = stamp_;
    return read;
  }
  InputRecord result{.record = {.timestamp = stamp_, .value = base::as_bytes(line)},
                     .partition = plan_.partition};
  record::NewRecord& record = result.record;
  record.headers = plan_.headers;
  if (plan_.key) record.key = base::as_bytes(*plan_.key);
  if (!plan_.key_separator.empty()) {
    const std::size_t at = line.find(plan_.key_separator);
    if (at != std::string_view::npos) {
      if (!plan_.lines.raw && is_inside_quotes(line, at)) {
        return std::unexpected(
            "-K would split the line inside quotes; use --csv, --json-lines or a separator that no "
            "key holds, or give --raw to split it there");
      }
      if (!plan_.lines.raw && is_inside_object(line, at)) {
        return std::unexpected(
            "-K would split the line inside a JSON object; use --json-lines or a separator that no "
            "key holds, or give --raw to split it there");
      }
      record.key = base::as_bytes(line.substr(0, at));
      record.value = base::as_bytes(line.substr(at + plan_.key_separator.size()));
    }
  }
  if (plan_.empty_is_null && record.value->empty()) record.value.reset();
  return result;
}

rt::Task<ClientResult<void>> ProduceRun::fetch_schemas(const InputRecord* record) {
  for (EncodedPart& part : encoded_) {
    const std::optional<DecodedFrom>& from = part.from(*record);
    if (!from || !part.lines.misses(from->schema)) continue;
    const auto fetched = co_await part.lines.fetch(from->schema);
    if (!fetched) co_return client::fail(ClientErrorKind::kConnection, fetched.error().message);
  }
  co_return {};
}

std::expected<void, std::string> ProduceRun::encode(InputRecord& input) {
  if (encoded_.empty()) return {};
  headers_.assign(input.record.headers.begin(), input.record.headers.end());
  for (EncodedPart& part : encoded_) {
    const auto done = encode(part, input);
    if (!done) return std::unexpected((part.is_key ? "the key " : "the value ") + done.error());
  }
  input.record.headers = headers_;
  return {};
}

std::expected<void, std::string> ProduceRun::encode(EncodedPart& part, InputRecord& input) {
  std::optional<base::Bytes>& bytes = part.is_key ? input.record.key : input.record.value;
  if (!bytes) return {};
  const std::string_view json = base::as_text(*bytes);
  const std::string_view name = part.is_key ? serde::kKeySchemaHeader : serde::kValueSchemaHeader;
  const std::optional<base::Bytes> header = schema_client::last_header(input.record, name);
  const std::optional<DecodedFrom>& from = part.from(input);
  if (input.saved && !from && json.starts_with(R"("\u0000\u0000)")) {
    return std::unexpected("is encoded already; write this file without a subject");
  }
  if (input.saved && !part.encoding->options().version &&
      std::exchange(part.was_decoded, from.has_value()) == !from.has_value()) {
    return std::unexpected(
        "had a schema in some lines and none in others; copy such a topic without --decode");
  }
  if (from) {
    DecodedLines::Encoded encoded = TRY(part.lines.encode(json, *from, header));
    part.bytes = std::move(encoded.bytes);
    bytes = base::as_bytes(part.bytes);
    if (encoded.keeps_header) return {};
  } else {
    bytes = TRY(part.encoding->encode(json));
  }
  // Readers would believe the header of the record that this one was decoded from.
  std::erase_if(headers_, [name](const record::NewHeader& each) { return each.key == name; });
  return {};
}

std::vector<std::string> ProduceRun::target_warnings(const InputRecord& input) {
  using schema_client::Expectation;
  const Expectation of_time =
      input.record.timestamp == now_ ? Expectation::kContent : Expectation::kTimestamp;
  return warnings_.of(target_, input.record, now_, input.saved ? Expectation::kWholeCopy : of_time);
}

void ProduceRun::warn(const std::string& place, const std::string& text) {
  progress_.clear();
  print_error("warning: " + place + ": " + text);
}

void ProduceRun::check_line(const LineInput& input, std::string_view line,
                            csv::Likeness& likeness) {
  if (input.lines() == 1 && !plan_.lines.keep_cr && !plan_.lines.raw && has_cr_line_ends(line)) {
    warn(input.place(), "a CR alone does not end a line, and stays in the record");
  }
  if (plan_.key_separator.empty()) return;
  // With a schema the parts of a line are JSON, whose strings have quotes too.
  if (!warned_of_csv_ && encoded_.empty() && likeness.shows_in(line)) {
    warned_of_csv_ = true;
    warn(input.place(),
         "the input looks like CSV, but -K only splits each line once, keeps quotes and sends a "
         "header as a record; to read CSV, use --csv --key-column NAME");
  }
  if (warned_of_separator_ || plan_.key || line.contains(plan_.key_separator)) return;
  warned_of_separator_ = true;
  progress_.clear();
  print_error(input.place() + " has no key separator \"" + printable(plan_.key_separator) +
              "\"; such lines are sent as values without a key");
}

void ProduceRun::count(const InputRecord& record, client::DeliveryTag tag) {
  const auto size = [](const auto& bytes) { return bytes ? bytes->size() : 0; };
  if (transactional_ != nullptr && result_.sent.records == result_.delivered)
    transaction_began_ = loop_->now();
  last_sent_ = tag;
  ++result_.sent.records;
  result_.sent.bytes += size(record.record.key) + size(record.record.value);
}

void ProduceRun::look_at_clock() {
  now_ = loop_->wall_now();
  stamp_ = plan_.timestamp == base::kNoTimestamp ? now_ : plan_.timestamp;
}

// The n-th record leaves n / rate seconds after the start.
rt::Task<> ProduceRun::keep_rate() {
  const auto due = std::chrono::duration_cast<base::Duration>(
      std::chrono::duration<double>(static_cast<double>(result_.sent.records) / plan_.rate));
  if (loop_->now() >= began_ + due) co_return;
  show_progress();
  co_await rt::sleep_until(*loop_, began_ + due);
  look_at_clock();
}

void ProduceRun::show_progress() {
  if (!progress_.due()) return;
  progress_.show(result_.sent, ", " + human_count(result_.delivered) + " delivered");
}

}  // namespace moldau::cmd
