// Records of a topic: a page, a step of a search, what is new since the last look; and how many
// there are over time. Batches are unpacked and searched off the loop.
#include <algorithm>
#include <memory>

#include <fmt/core.h>

#include "base/base64.h"
#include "base/utf8.h"
#include "rt/work.h"
#include "web/internal/ask.h"
#include "web/internal/record_scan.h"
#include "web/internal/view_decoder.h"
#include "web/internal/views.h"
#include "wire/fetch_request.h"
#include "wire/special_values.h"

namespace moldau::web {
namespace {

// A cursor has an offset for each, and has to fit into the head of a request.
constexpr std::size_t kScannedPartitionsMax = 500;
constexpr std::int64_t kRecordsInPageMax = 500;
constexpr std::size_t kFieldTestsMax = 16;
constexpr std::int64_t kPreviewBytes = 4096;
constexpr std::int64_t kPageValueBytesMax = 4 << 20;
constexpr std::int32_t kRoundBytesOfLeader = 4 << 20;
// Then a page ends with what it has, and its cursor goes on.
constexpr auto kSearchStepTime = std::chrono::milliseconds(700);
constexpr auto kPageTime = std::chrono::seconds(5);
// A leader sends no records while it downloads them from tiered storage.
constexpr auto kDownloadPause = std::chrono::milliseconds(20);
constexpr auto kDownloadTime = std::chrono::seconds(5);
constexpr auto kFollowPause = std::chrono::seconds(1);
constexpr std::int64_t kHistogramBuckets = 60;

struct RecordsWish {
  ScanOptions scan;
  std::optional<std::int64_t> partition;
  std::optional<std::int64_t> offset;
  std::optional<std::int64_t> time;
  std::optional<ScanCursor> cursor;
  bool committed = true;
  bool follow = false;
  bool decode = true;
};

// What a stream keeps from look to look.
struct RecordsKept {
  PartitionOffsets followed;
  std::shared_ptr<ViewDecoder> decoder;
};

Refusable<void> read_line_filters(const Call& call, ScanOptions& scan) {
  const std::string severity = call.text("severity").value_or("");
  scan.severity = logformat::severity_named(severity);
  if (!severity.empty() && !scan.severity) {
    return refusal(400, fmt::format("severity must be one of: {}.", logformat::kSeverityNames));
  }
  for (const auto& [name, text] : call.query) {
    if (name != "field" || text.empty()) continue;
    const auto added = scan.fields.add(text);
    if (!added) return refusal(400, fmt::format("Cannot read the filter: {}.", added.error()));
  }
  if (scan.fields.test_count() <= kFieldTestsMax) return {};
  return refusal(400, fmt::format("A search may test at most {} fields.", kFieldTestsMax));
}

Refusable<RecordsWish> records_wish(const Call& call) {
  RecordsWish wish;
  wish.partition = TRY(call.number("partition"));
  wish.offset = TRY(call.number("offset"));
  wish.time = TRY(call.number("time"));
  wish.committed = !TRY(call.flag("uncommitted"));
  wish.follow = TRY(call.flag("follow"));
  wish.scan.backward = TRY(call.choice("order", {"newest", "oldest"})) == "newest";
  wish.scan.text = call.text("search").value_or("");
  wish.decode = TRY(call.choice("decode", {"true", "false"})) == "true";
  TRY(read_line_filters(call, wish.scan));
  wish.scan.key = call.text("key");
  const std::int64_t limit = TRY(call.number("limit", 1, kRecordsInPageMax)).value_or(50);
  const std::int64_t bytes =
      TRY(call.number("bytes", 1, wish.partition ? kPageValueBytesMax / limit : kPreviewBytes))
          .value_or(kPreviewBytes);
  wish.scan.limit = static_cast<std::size_t>(limit);
  wish.scan.bytes_max = static_cast<std::size_t>(bytes);
  if (const auto cursor = call.text("cursor")) {
    wish.cursor = parse_cursor(*cursor);
    if (!wish.cursor)
      return refusal(400,
                     "The parameter cursor must be the value of \"next\" from the previous page.");
  }
  if (wish.offset && wish.time) return refusal(400, "Give offset or time, not both.");
  if (wish.follow && (!wish.scan.backward || wish.offset || wish.time || wish.cursor)) {
    return refusal(400,
                   "follow begins at the newest records: give no order, offset, time or cursor.");
  }
  return wish;
}

// Leaves the partitions that are read.
Refusable<void> choose_partitions(TopicMetadata& topic, std::optional<std::int64_t> partition,
                                  NotSeen& not_seen) {
  const std::size_t count = topic.partitions.size();
  if (partition) {
    const auto index = static_cast<std::size_t>(*partition);
    if (index >= count) {
      return refusal(404, fmt::format("The topic has the partitions 0 to {}.", count - 1));
    }
    topic.partitions = {topic.partitions[index]};
  } else if (count > kScannedPartitionsMax) {
    not_seen.push_back(fmt::format("partitions {} to {}: choose one of them to see its records",
                                   kScannedPartitionsMax, count - 1));
    topic.partitions.resize(kScannedPartitionsMax);
  }
  return {};
}

struct ScanPlan {
  std::vector<ScanRange> ranges;  // one for each partition that is read
  std::vector<bool> seen;
  PartitionOffsets ends;
};

// Where the wish divides a partition. A scan towards older records includes the offset or time.
base::Offset dividing_offset(const RecordsWish& wish, const ScanRange& whole,
                             base::Offset at_time) {
  if (wish.offset) return base::Offset(*wish.offset + (wish.scan.backward ? 1 : 0));
  if (wish.time) return at_time == base::kNoOffset ? whole.to : at_time;
  return wish.scan.backward ? whole.to : whole.from;
}

rt::Task<ScanPlan> plan_scan(Call* call, const TopicMetadata* topic, const RecordsWish* wish) {
  rt::CallAll<PartitionOffsets> calls(call->loop());
  calls.add(call->loop(), ask_offsets(call, topic, wire::kEarliestTimestamp, wish->committed));
  calls.add(call->loop(), ask_offsets(call, topic, wire::kLatestTimestamp, wish->committed));
  if (wish->time && !wish->cursor) {
    const base::Timestamp time(wish->time.value_or(0) + (wish->scan.backward ? 1 : 0));
    calls.add(call->loop(), ask_offsets(call, topic, time, wish->committed));
  }
  const std::vector<PartitionOffsets> offsets = co_await calls;
  const ScanCursor cursor = wish->cursor.value_or(ScanCursor());
  ScanPlan plan{.ranges = {}, .seen = {}, .ends = offsets[1]};
  for (const auto& partition : topic->partitions) {
    const auto index = static_cast<std::size_t>(partition.partition_index.value());
    const std::size_t lane = plan.ranges.size();
    const auto start = offsets[0][index];
    const auto end = offsets[1][index];
    const auto at_time = offsets.back()[index];
    ScanRange& range = plan.ranges.emplace_back(partition.partition_index);
    const auto resumed = lane < cursor.size() ? cursor[lane] : std::nullopt;
    plan.seen.push_back(start && end && at_time && (!wish->cursor || resumed));
    if (!start || !end || !at_time || !plan.seen.back()) continue;
    range.from = std::min(*start, *end);
    range.to = *end;
    const base::Offset divide =
        std::clamp(resumed.value_or(dividing_offset(*wish, range, *at_time)), range.from, range.to);
    (wish->scan.backward ? range.to : range.from) = divide;
  }
  co_return plan;
}

struct FetchRound {
  std::vector<std::vector<RecordScan::Ask>> asks;  // of each leader
  std::vector<client::ClientResult<wire::FetchResponse>> responses;
};

rt::Task<FetchRound> fetch_round(Call* call, const TopicMetadata* topic,
                                 std::vector<RecordScan::Ask> asks, bool committed) {
  std::map<base::BrokerId, std::vector<RecordScan::Ask>> by_leader;
  for (const RecordScan::Ask& ask : asks) {
    by_leader[topic->partitions[ask.lane].leader_id].push_back(ask);
  }
  FetchRound round;
  rt::CallAll<client::ClientResult<wire::FetchResponse>> calls(call->loop());
  for (const auto& [leader, of_leader] : by_leader) {
    wire::FetchRequest request;
    request.max_wait_ms = {};
    request.min_bytes = 1;  // So the leader waits a little for a download.
    request.max_bytes = kRoundBytesOfLeader;
    request.isolation_level = committed ? 1 : 0;
    request.topics.push_back({.topic = base::TopicName(call->name)});
    for (const RecordScan::Ask& ask : of_leader) {
      request.topics[0].partitions.push_back(
          {.partition = topic->partitions[ask.lane].partition_index,
           .fetch_offset = ask.offset,
           .partition_max_bytes = ask.bytes});
    }
    calls.add(call->loop(), call->cluster->call_broker<wire::FetchResponse>(
                                leader, std::move(request), wire::kFetchByNameVersion));
    round.asks.push_back(of_leader);
  }
  round.responses = co_await calls;
  co_return round;
}

const wire::FetchResponse::PartitionData* fetched_of(const wire::FetchResponse& response,
                                                     base::PartitionIndex partition) {
  for (const auto& topic : response.responses) {
    for (const auto& fetched : topic.partitions) {
      if (fetched.partition_index == partition) return &fetched;
    }
  }
  return nullptr;
}

// The lanes that a round has not moved.
struct LanesLeft {
  std::vector<std::size_t> gone;    // their offsets are out of range
  std::vector<std::size_t> silent;  // their leaders have sent no record at all
};

LanesLeft take_round(RecordScan& scan, const TopicMetadata& topic, const FetchRound& round) {
  LanesLeft left;
  for (std::size_t i = 0; i < round.asks.size(); ++i) {
    const auto& response = round.responses[i];
    bool moved = false;
    for (const RecordScan::Ask& ask : round.asks[i]) {
      const auto* fetched =
          response ? fetched_of(*response, topic.partitions[ask.lane].partition_index) : nullptr;
      if (fetched != nullptr && fetched->error_code == wire::ErrorCode::kNone) {
        moved = scan.take(ask.lane, *fetched) || moved;
        continue;
      }
      moved = true;
      if (fetched == nullptr) {
        scan.fail(ask.lane, response ? "the leader's response omits the partition"
                                     : response.error().message);
      } else if (fetched->error_code == wire::ErrorCode::kOffsetOutOfRange) {
        left.gone.push_back(ask.lane);
      } else {
        scan.fail(ask.lane, wire::to_string(fetched->error_code));
      }
    }
    if (moved || response->throttle_time_ms.count() > 0) continue;
    for (const RecordScan::Ask& ask : round.asks[i]) left.silent.push_back(ask.lane);
  }
  return left;
}

rt::Task<std::vector<ShownRecord>> run_scan(Call* call, const TopicMetadata* topic,
                                            const RecordsWish* wish, RecordScan* scan,
                                            ViewDecoder* decoder) {
  const base::Instant deadline =
      call->loop().now() + (wish->scan.filters() ? base::Duration(kSearchStepTime) : kPageTime);
  std::vector<ShownRecord> records;
  const std::int64_t offsets = scan->offsets_left();
  base::Instant heard_at = call->loop().now();
  for (;;) {
    while (records.size() < wish->scan.limit) {
      auto record = scan->pop();
      if (!record) break;
      records.push_back(std::move(*record));
    }
    std::vector<RecordScan::Ask> asks = scan->asks();
    // With the cursor that it was given, the next page would fare no better.
    const bool late = call->loop().now() >= deadline && scan->offsets_left() < offsets;
    if (records.size() == wish->scan.limit || asks.empty() || late || call->cluster->closing())
      break;
    const FetchRound round = co_await fetch_round(call, topic, std::move(asks), wish->committed);
    const auto [gone, silent] =
        co_await rt::run_work(call->loop(), [&] { return take_round(*scan, *topic, round); });
    for (const serde::SchemaName& name : scan->take_awaited()) co_await decoder->fetch(name);
    if (silent.empty()) {
      heard_at = call->loop().now();
    } else if (!co_await call->cluster->pause(kDownloadPause, heard_at + kDownloadTime)) {
      for (const std::size_t lane : silent) {
        scan->fail(lane,
                   "its leader sends no records, as when the store of a tiered topic is slow");
      }
    }
    if (gone.empty()) continue;
    const PartitionOffsets starts =
        co_await ask_offsets(call, topic, wire::kEarliestTimestamp, false);
    for (const std::size_t lane : gone) {
      const auto index = static_cast<std::size_t>(topic->partitions[lane].partition_index.value());
      if (scan->begins_at(lane, starts[index].value_or(base::kNoOffset))) continue;
      scan->fail(lane, "the log was truncated");
    }
  }
  co_return records;
}

// Text is UTF-8 without control characters but those of lines and of colours. A character that the
// cut has split is left out.
std::optional<std::string_view> as_shown_text(const ShownBytes& bytes) {
  const std::string_view all = bytes.first;
  for (std::size_t at = 0; at < all.size();) {
    const auto byte = static_cast<unsigned char>(all[at]);
    if (byte < ' ' && !std::string_view("\t\n\r\x1b").contains(all[at])) return std::nullopt;
    const std::size_t length = byte < 0x80 ? 1 : base::utf8_character_bytes(all.substr(at));
    if (length == 0) {
      const bool split = all.size() < bytes.size && all.size() - at < 4;
      return split ? std::optional(all.substr(0, at)) : std::nullopt;
    }
    at += length;
  }
  return all;
}

void add_decoding(json::object& document, const Decoding& decoding, std::size_t size) {
  json::object schema{
      {"id", nullptr}, {"guid", nullptr}, {"format", nullptr}, {"problem", nullptr}};
  if (const auto* id = std::get_if<std::int32_t>(&decoding.schema)) schema["id"] = *id;
  if (const auto* guid = std::get_if<base::Uuid>(&decoding.schema)) {
    schema["guid"] = serde::guid_text(*guid);
  }
  if (decoding.state == Decoding::State::kDone) {
    schema["format"] = decoding.format;
    if (!decoding.message.empty()) schema["message"] = decoding.message;
    document["decoded"] = json::object{
        {"bytes", size}, {"cut", decoding.text.size() < size}, {"text", decoding.text}};
  } else {
    schema["problem"] = decoding.text;
  }
  document["schema"] = std::move(schema);
}

json::value log_document(const std::optional<ShownLog>& log) {
  if (!log) return {};
  return json::object{
      {"time", if_known(log->time.value_or(-1000) / 1000)},
      {"severity", log->severity ? json::value(name_of(*log->severity)) : json::value()},
      {"host", log->host},
      {"app", log->app},
      {"message", log->message},
      {"stack", log->stack},
      {"lines", log->lines}};
}

json::value bytes_document(const std::optional<ShownBytes>& bytes) {
  if (!bytes) return {};
  json::object document{{"bytes", bytes->size}, {"cut", bytes->first.size() < bytes->size}};
  if (const auto text = as_shown_text(*bytes)) {
    document["text"] = *text;
  } else {
    document["base64"] = base::to_base64(bytes->first);
  }
  if (bytes->decoding) add_decoding(document, *bytes->decoding, bytes->decoded_size);
  return document;
}

json::array records_document(const std::vector<ShownRecord>& records) {
  json::array items;
  for (const ShownRecord& record : records) {
    json::array headers;
    for (const ShownHeader& header : record.headers) {
      headers.push_back(json::object{{"key", header.key}, {"value", bytes_document(header.value)}});
    }
    items.push_back(json::object{{"partition", record.partition.value()},
                                 {"offset", record.offset.value()},
                                 {"time", if_known(record.time.value())},
                                 {"key", bytes_document(record.key)},
                                 {"value", bytes_document(record.value)},
                                 {"headers", std::move(headers)},
                                 {"header_count", record.header_count},
                                 {"log", log_document(record.log)}});
  }
  return items;
}

json::array field_tests_document(const logformat::FieldFilter& filter) {
  json::array tests;
  for (const auto& [evidence, warning] : filter.findings("value")) {
    tests.push_back(
        json::object{{"evidence", static_cast<int>(evidence)},
                     {"warning", warning.empty() ? json::value() : json::value(warning)}});
  }
  return tests;
}

// The cursor, and the counts of offsets from which a page tells progress.
json::object progress_document(const RecordScan& scan, const ScanPlan& plan, bool backward,
                               NotSeen not_seen) {
  ScanCursor cursor(plan.ranges.size());
  std::int64_t scanned = 0;
  std::int64_t remaining = 0;
  std::vector<std::string> failures;
  for (std::size_t lane = 0; lane < plan.ranges.size(); ++lane) {
    const ScanRange rest = scan.rest(lane);
    scanned += (plan.ranges[lane].to - plan.ranges[lane].from) - (rest.to - rest.from);
    if (plan.seen[lane] && scan.failure(lane).empty()) {
      cursor[lane] = backward ? rest.to : rest.from;
      remaining += rest.to - rest.from;
      continue;
    }
    failures.push_back(fmt::format(
        "partition {}: {}", rest.partition.value(),
        plan.seen[lane] ? scan.failure(lane) : "it could not be read when this list began"));
  }
  if (!failures.empty()) not_seen.push_back(failures[0]);
  if (failures.size() > 1) not_seen.back() += fmt::format("; and {} more", failures.size() - 1);
  return {{"next", remaining > 0 ? json::value(cursor_text(cursor)) : json::value()},
          {"scanned", scanned},
          {"remaining", remaining},
          {"not_seen", texts_document(not_seen)}};
}

// Leaves of each range what has come since the last look. False at the first look.
bool leave_new_offsets(ScanPlan& plan, PartitionOffsets& followed) {
  const bool again = !followed.empty();
  followed.resize(std::max(followed.size(), plan.ends.size()));
  for (std::size_t lane = 0; lane < plan.ranges.size(); ++lane) {
    if (!plan.seen[lane]) continue;
    ScanRange& range = plan.ranges[lane];
    auto& last = followed[static_cast<std::size_t>(range.partition.value())];
    range.from = std::clamp(last.value_or(range.from), range.from, range.to);
    last = range.to;
  }
  return again;
}

rt::Task<Reply> read_records(Call* call, const RecordsWish* wish) {
  TopicMetadata topic = CO_TRY(co_await ask_topic(call, call->name));
  if (!Rights{topic.topic_authorized_operations}.allow(metadata::AclOperation::kRead)) {
    co_return refusal(403, "The records need the ACL Read on the topic.");
  }
  const std::size_t partitions = topic.partitions.size();
  NotSeen not_seen;
  CO_TRY(choose_partitions(topic, wish->partition, not_seen));
  ScanPlan plan = co_await plan_scan(call, &topic, wish);
  RecordsKept& kept = call->keep<RecordsKept>();
  const bool continued = wish->follow && leave_new_offsets(plan, kept.followed);
  if (kept.decoder == nullptr || kept.decoder->is_old()) {
    kept.decoder = std::make_shared<ViewDecoder>(*call->cluster);
  }
  ScanOptions options = wish->scan;
  if (wish->decode) options.decode = std::bind_front(&ViewDecoder::decode, kept.decoder);
  RecordScan scan(plan.ranges, std::move(options));
  const std::vector<ShownRecord> records =
      co_await run_scan(call, &topic, wish, &scan, kept.decoder.get());
  if (scan.met_unrated()) not_seen.emplace_back("lines in which no severity was found");
  json::object document = progress_document(scan, plan, wish->scan.backward, std::move(not_seen));
  document["items"] =
      co_await rt::run_work(call->loop(), [&records] { return records_document(records); });
  document["partitions"] = partitions;
  document["undecoded"] = scan.undecoded().empty() ? json::value() : json::value(scan.undecoded());
  std::string doubt = co_await kept.decoder->doubt_about(call->name);
  if (doubt.empty()) doubt = scan.doubt_of_fields();
  document["schema_warning"] = doubt.empty() ? json::value() : json::value(doubt);
  document["field_tests"] = field_tests_document(scan.fields());
  document["continued"] = continued;
  call->pause = kFollowPause + std::chrono::milliseconds(5 * topic.partitions.size());
  co_return document;
}

}  // namespace

rt::Task<Reply> view_records(Call* call) {
  const RecordsWish wish = CO_TRY(records_wish(*call));
  const auto turn = co_await call->scans->take(call->cluster->token());
  if (!turn) co_return refusal(client::Cluster::stopped());
  co_return co_await read_records(call, &wish);
}

rt::Task<Reply> view_histogram(Call* call) {
  constexpr std::int64_t kMinutesMax = 366 * 24 * 60;
  const std::int64_t minutes = CO_TRY(call->number("minutes", 1, kMinutesMax)).value_or(60);
  const auto partition = CO_TRY(call->number("partition"));
  TopicMetadata topic = CO_TRY(co_await ask_topic(call, call->name));
  NotSeen not_seen;
  CO_TRY(choose_partitions(topic, partition, not_seen));
  const std::int64_t step = minutes * 60'000 / kHistogramBuckets;
  const std::int64_t first =
      (call->loop().wall_now().value() / step + 1 - kHistogramBuckets) * step;
  const PartitionOffsets ends = co_await ask_offsets(call, &topic, wire::kLatestTimestamp, false);
  rt::CallAll<PartitionOffsets> calls(call->loop());
  for (std::int64_t i = 0; i <= kHistogramBuckets; ++i) {
    const base::Timestamp time(std::max<std::int64_t>(0, first + i * step));
    calls.add(call->loop(), ask_offsets(call, &topic, time, false));
  }
  const std::vector<PartitionOffsets> borders = co_await calls;
  std::vector<std::int64_t> counts(kHistogramBuckets);
  std::size_t missing = 0;
  for (const auto& one : topic.partitions) {
    const auto index = static_cast<std::size_t>(one.partition_index.value());
    const auto end = ends[index];
    const auto has_it = [index](const PartitionOffsets& offsets) {
      return offsets[index].has_value();
    };
    if (!end || !std::ranges::all_of(borders, has_it)) {
      ++missing;
      continue;
    }
    const auto at = [&, last = *end](std::size_t border) {
      const base::Offset offset = borders[border][index].value_or(base::kNoOffset);
      return offset == base::kNoOffset ? last : std::min(offset, last);
    };
    for (std::size_t i = 0; i < counts.size(); ++i) {
      counts[i] += std::max<std::int64_t>(0, at(i + 1) - at(i));
    }
  }
  if (missing > 0) {
    not_seen.push_back(fmt::format("{} partitions whose offsets no leader has told", missing));
  }
  call->pause = 5 * kShortestPause + std::chrono::milliseconds(500 * topic.partitions.size());
  co_return json::object{{"from", first},
                         {"step_ms", step},
                         {"counts", json::array(counts.begin(), counts.end())},
                         {"not_seen", texts_document(not_seen)}};
}

}  // namespace moldau::web
