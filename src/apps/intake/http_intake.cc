// The two routes: options, bodies, responses.
#include "intake/http_intake.h"

#include <algorithm>
#include <utility>

#include <boost/json.hpp>

#include "base/json_text.h"
#include "base/number_text.h"
#include "base/result.h"
#include "base/text.h"
#include "client/partitioner.h"
#include "intake/internal/posting.h"
#include "logformat/otlp.h"
#include "rt/turns.h"
#include "rt/work.h"

namespace moldau::intake {
namespace {

using console::Exchange;
using console::Outcome;
using console::Refusable;
using console::refusal;
using logformat::BodyKind;
using logformat::OtlpEncoding;

constexpr std::string_view kProtobufType = "application/x-protobuf";
// Less is parsed in less time than the way to another thread takes.
constexpr std::size_t kParsedOnLoopBytes = 4096;
// Its place in the body, its offset, its tag, and its part of the batch and of the response.
constexpr std::size_t kPostedRecordBytes = 64;
// The string that holds a wrapped line, and the pointer to it.
constexpr std::size_t kWrappedLineBytes = 64;
// An exporter never sends a refused request again. So a node with little memory writes the entries
// in parts, up to what a node with the default limits takes. Each part parses the body again.
constexpr std::size_t kOtlpPartsMax = 8;
constexpr std::size_t kOtlpPartsBytesMax = std::size_t{64} << 20;

struct RecordOptions {
  std::optional<std::string> key;
  std::optional<base::PartitionIndex> partition;
  std::vector<console::HttpHeader> headers;
  std::optional<bool> keeps_odd;

  [[nodiscard]] std::size_t bytes() const {
    constexpr std::size_t kLengthsBytes = 4;
    std::size_t sum = key ? key->size() : 0;
    for (const auto& [name, value] : headers) sum += name.size() + value.size() + kLengthsBytes;
    return sum;
  }
};

Refusable<RecordOptions> record_options(std::string_view target) {
  RecordOptions options;
  for (auto& [name, value] : console::query_pairs(target)) {
    if (name == "key" && !options.key) {
      options.key = std::move(value);
    } else if (name == "partition" && !options.partition) {
      const auto index = base::parse_integer<std::int32_t>(value, 0);
      if (!index) return refusal(400, "The option partition is a number from 0 on.");
      options.partition = base::PartitionIndex(*index);
    } else if (name == "header") {
      const std::size_t equals = value.find('=');
      if (equals == 0 || equals == std::string::npos) {
        return refusal(400, "A header is given as header=NAME=VALUE.");
      }
      options.headers.push_back({value.substr(0, equals), value.substr(equals + 1)});
    } else if (name == "odd" && !options.keeps_odd) {
      if (value != "keep" && value != "refuse") {
        return refusal(400, "The option odd is keep or refuse.");
      }
      options.keeps_odd = value == "keep";
    } else {
      return refusal(400, "The option " + name +
                              " is unknown or repeated. There are key, partition, header and odd.");
    }
  }
  return options;
}

Refusable<BodyKind> body_kind(const std::string& type) {
  if (type == "application/x-ndjson" || type == "application/ndjson" ||
      type == "application/jsonl") {
    return BodyKind::kJsonLines;
  }
  if (type == "text/plain") return BodyKind::kTextLines;
  if (type == console::kJsonType) return BodyKind::kJson;
  if (type == "application/octet-stream") return BodyKind::kBinary;
  return refusal(
      415,
      "Set Content-Type to application/x-ndjson or text/plain for a record a line, or to "
      "application/json or application/octet-stream for one record. With curl, use "
      "--data-binary: -d drops a file's line ends.");
}

std::unexpected<console::Response> refuse_body(const logformat::BodyProblem& problem) {
  return refusal(problem.too_large ? 413 : 400, problem.sentence + " Nothing was written.");
}

std::vector<broker::HttpRight> right_to_write(const std::string& topic) {
  return {{metadata::AclOperation::kWrite, metadata::AclResource::kTopic, topic}};
}

Refusable<base::PartitionIndex> choose_partition(const RecordOptions& options, std::size_t count,
                                                 const Posting& posting) {
  if (options.partition && std::cmp_greater_equal(options.partition->value(), count)) {
    return refusal(400, "The topic has the partitions 0 to " + std::to_string(count - 1) + ".");
  }
  if (options.partition) return *options.partition;
  if (options.key) return client::partition_of_key(base::as_bytes(*options.key), count);
  return posting.any_partition();
}

std::string offsets_json(std::string_view topic, base::PartitionIndex partition,
                         const std::vector<base::Offset>& offsets,
                         const logformat::BodyValues& lines) {
  std::string json = R"({"topic":)";
  base::append_json_string(json, topic);
  json += R"(,"partition":)" + std::to_string(partition.value());
  // Before the offsets, since a shipper logs only the start of a response.
  if (lines.odd_lines > 0) {
    json += R"(,"odd_lines":)" + std::to_string(lines.odd_lines) + R"(,"first_odd":)";
    base::append_json_string(json, lines.first_odd);
  }
  json += R"(,"offsets":[)";
  for (const base::Offset offset : offsets) json.append(std::to_string(offset.value())).append(",");
  json.back() = ']';
  return json + "}\n";
}

// OTLP wants an error as a Status, in the encoding of the request.
console::Response as_otlp_status(console::Response refused, OtlpEncoding encoding) {
  // The topic is not the exporter's choice, and with 503 it keeps its logs and tries again.
  if (refused.status == 404) refused.status = 503;
  boost::json::error_code error;
  const boost::json::value document = boost::json::parse(refused.body, error);
  const boost::json::value* sentence = document.find_pointer("/error", error);
  if (sentence == nullptr || !sentence->is_string()) return refused;
  refused.body = logformat::otlp_status(encoding, sentence->get_string());
  if (encoding == OtlpEncoding::kProtobuf) refused.content_type = kProtobufType;
  return refused;
}

class HttpIntake {
 public:
  HttpIntake(rt::Loop& loop, const config::IntakeSettings& settings, Counters& counters,
             std::size_t request_bytes_max)
      : settings_(&settings),
        counters_(&counters),
        records_max_(std::min(logformat::kBodyRecordsMax, request_bytes_max / kPostedRecordBytes)),
        parsing_(loop) {}

  rt::Task<Outcome> post_records(Exchange* exchange);
  rt::Task<Outcome> post_logs(Exchange* exchange);

 private:
  // Of the records of one request, which repeat its key and headers or its resource.
  [[nodiscard]] std::size_t made_bytes_max() const {
    return static_cast<std::size_t>(settings_->http_body_bytes_max) * 4;
  }
  rt::Task<Refusable<logformat::BodyValues>> split(Exchange* exchange, std::string_view body,
                                                   logformat::BodyRules rules);
  rt::Task<Refusable<logformat::OtlpLogs>> read_logs(Exchange* exchange,
                                                     logformat::OtlpRequest request);
  // Writes `part` and those after it. Yields how many entries were too large for the topic.
  rt::Task<Refusable<std::size_t>> write_entries(Exchange* exchange, logformat::OtlpRequest request,
                                                 logformat::OtlpLogs part);
  rt::Task<Outcome> write_logs(Exchange* exchange, OtlpEncoding encoding);

  const config::IntakeSettings* settings_;
  Counters* counters_;
  std::size_t records_max_;  // of a body: the charge for more would be refused
  // What a parser makes is counted only afterwards. The node's own work needs the threads, too.
  rt::Turns parsing_;
};

rt::Task<Refusable<logformat::BodyValues>> HttpIntake::split(Exchange* exchange,
                                                             std::string_view body,
                                                             logformat::BodyRules rules) {
  const auto work = [=] { return logformat::split_body(body, rules); };
  std::expected<logformat::BodyValues, logformat::BodyProblem> values;
  if (body.size() <= kParsedOnLoopBytes) {
    values = work();
  } else {
    const auto turn = co_await parsing_.take();
    if (exchange->closed()) co_return refusal(503, "The connection is closed.");
    values = co_await rt::run_work(exchange->loop(), work);
  }
  if (!values) co_return refuse_body(values.error());
  if (values->values.empty()) co_return refusal(400, "The body has no record.");
  co_return std::move(*values);
}

rt::Task<Outcome> HttpIntake::post_records(Exchange* exchange) {
  const std::string& topic = exchange->parameter("topic");
  CO_TRY(co_await exchange->admit(right_to_write(topic)));
  const RecordOptions options = CO_TRY(record_options(exchange->request().target));
  const BodyKind kind = CO_TRY(body_kind(exchange->request().media_type()));
  Posting posting(*exchange, base::TopicName(topic));
  const std::string body = CO_TRY(co_await exchange->read_body());
  const std::size_t room =
      posting.record_bytes_max() - std::min(posting.record_bytes_max(), options.bytes());
  const logformat::BodyRules rules{.kind = kind,
                                   .value_bytes_max = room,
                                   .keeps_odd = options.keeps_odd.value_or(false),
                                   .wrapped_bytes_max = made_bytes_max(),
                                   .records_max = records_max_};
  const logformat::BodyValues lines = CO_TRY(co_await split(exchange, body, rules));
  const std::vector<std::string_view>& values = lines.values;
  std::size_t made = 0;
  for (const std::string_view value : values) made += value.size() + options.bytes();
  if (made > made_bytes_max()) {
    co_return refuse_body({true, "With the key and headers in each, the records have more than " +
                                     std::to_string(made_bytes_max()) + " bytes."});
  }
  CO_TRY(exchange->take_memory(made + values.size() * kPostedRecordBytes + lines.wrapped_bytes +
                               lines.wrapped.size() * kWrappedLineBytes));
  const std::size_t partitions = CO_TRY(co_await posting.open());
  const base::PartitionIndex partition = CO_TRY(choose_partition(options, partitions, posting));

  std::vector<record::NewHeader> headers;
  headers.reserve(options.headers.size());
  for (const auto& [name, value] : options.headers)
    headers.push_back({name, base::as_bytes(value)});
  record::NewRecord record{.timestamp = exchange->admin().stamp_time(exchange->loop()),
                           .headers = headers};
  if (options.key) record.key = base::as_bytes(*options.key);
  for (const std::string_view value : values) {
    record.value = base::as_bytes(value);
    co_await posting.add(record, partition);
  }
  auto offsets = co_await posting.finish();
  counters_->http_written += posting.written();
  if (!offsets) co_return std::unexpected(std::move(offsets).error());
  counters_->http_odd += lines.odd_lines;
  co_return console::Response{.body = offsets_json(topic, partition, *offsets, lines)};
}

rt::Task<Refusable<logformat::OtlpLogs>> HttpIntake::read_logs(Exchange* exchange,
                                                               logformat::OtlpRequest request) {
  const auto turn = co_await parsing_.take();
  // A small body can take long, and a stop would otherwise wait for each one in the queue.
  if (exchange->closed()) co_return refusal(503, "The connection is closed.");
  auto logs =
      co_await rt::run_work(exchange->loop(), [&request] { return logformat::read_otlp(request); });
  if (!logs) co_return refuse_body(logs.error());
  co_return std::move(*logs);
}

rt::Task<Refusable<std::size_t>> HttpIntake::write_entries(Exchange* exchange,
                                                           logformat::OtlpRequest request,
                                                           logformat::OtlpLogs part) {
  if (part.entries.empty()) co_return 0;
  std::size_t bytes = 0;
  for (const logformat::OtlpEntry& entry : part.entries)
    bytes += entry.json.size() + kPostedRecordBytes;
  CO_TRY(exchange->take_memory(part.next_record > 0 ? request.bytes_max : bytes));
  Posting posting(*exchange, base::TopicName(settings_->otlp_topic));
  const std::size_t partitions = CO_TRY(co_await posting.open());
  const base::Timestamp now = exchange->admin().stamp_time(exchange->loop());
  std::size_t large = 0;
  Refusable<logformat::OtlpLogs> next = std::move(part);
  while (next) {
    for (logformat::OtlpEntry& each : std::exchange(next->entries, {})) {
      const logformat::OtlpEntry entry = std::move(each);
      // One large record must not cost the others.
      if (entry.host.size() + entry.json.size() > posting.record_bytes_max()) {
        ++large;
        continue;
      }
      const base::Bytes key = base::as_bytes(entry.host);
      co_await posting.add({.timestamp = now, .key = key, .value = base::as_bytes(entry.json)},
                           client::partition_of_key(key, partitions));
    }
    request.first_record = next->next_record;
    if (request.first_record == 0 || !co_await posting.flush()) break;
    next = co_await read_logs(exchange, request);
  }
  auto offsets = co_await posting.finish();
  counters_->otlp_written += posting.written();
  CO_TRY(std::move(offsets));
  CO_TRY(std::move(next));
  co_return large;
}

rt::Task<Outcome> HttpIntake::write_logs(Exchange* exchange, OtlpEncoding encoding) {
  CO_TRY(co_await exchange->admit(right_to_write(settings_->otlp_topic)));
  const std::string type = exchange->request().media_type();
  if (type != kProtobufType && type != console::kJsonType) {
    co_return refusal(415, "OTLP is application/x-protobuf or application/json.");
  }
  const std::string body = CO_TRY(co_await exchange->read_body());
  const logformat::OtlpRequest request{
      .body = body,
      .encoding = encoding,
      .source = exchange->caller().peer.host,
      .now = exchange->admin().stamp_time(exchange->loop()).value() * 1000,
      .bytes_max = made_bytes_max(),
      .total_bytes_max = std::min(made_bytes_max() * kOtlpPartsMax, kOtlpPartsBytesMax)};
  logformat::OtlpLogs logs = CO_TRY(co_await read_logs(exchange, request));
  const std::size_t rejected = logs.rejected;
  std::string why = logs.why.sentence;
  const std::size_t large = CO_TRY(co_await write_entries(exchange, request, std::move(logs)));
  if (large > 0) {
    base::append_listed(why, std::to_string(large), " ");
    why += " of the records are larger than the topic's max.message.bytes.";
  }
  co_return console::Response{.content_type = type,
                              .body = logformat::otlp_response(encoding, rejected + large, why)};
}

rt::Task<Outcome> HttpIntake::post_logs(Exchange* exchange) {
  const OtlpEncoding encoding = exchange->request().media_type() == kProtobufType
                                    ? OtlpEncoding::kProtobuf
                                    : OtlpEncoding::kJson;
  Outcome outcome = co_await write_logs(exchange, encoding);
  co_return outcome ? std::move(*outcome) : as_otlp_status(std::move(outcome).error(), encoding);
}

}  // namespace

void add_routes(console::Console& console, rt::Loop& loop, const config::IntakeSettings& settings,
                Counters& counters, std::size_t request_bytes_max) {
  const auto routes = std::make_shared<HttpIntake>(loop, settings, counters, request_bytes_max);
  console.add({"POST", "/v1/topics/{topic}/records", {routes, &HttpIntake::post_records}});
  console.add({"POST", "/v1/logs", {routes, &HttpIntake::post_logs}});
  console.add_metrics([&counters](console::MetricsText& text) { counters.write(text); });
}

}  // namespace moldau::intake
