// Reads what is stored, then what comes.
#include "cmd/moldau/logs/log_search.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/topic_lookup.h"
#include "cmd/moldau/records/record_decoding.h"

namespace moldau::cmd {
namespace {

constexpr std::size_t kSortedLogBytes = std::size_t{64} << 20;
constexpr std::size_t kLogFetchBytes = std::size_t{16} << 20;  // of all partitions
constexpr std::size_t kLogFlushBytes = std::size_t{256} << 10;
constexpr auto kLogPollTime = std::chrono::milliseconds(200);
// A search that takes longer shows what lies a minute before the place where it reads.
constexpr auto kLogPatience = std::chrono::seconds(3);
constexpr std::int64_t kLogLatenessMs = 60'000;
constexpr logformat::Microseconds kNoLogTime = std::numeric_limits<logformat::Microseconds>::min();

}  // namespace

LogSearch::LogSearch(client::Cluster& cluster, const LogSearchPlan& plan, rt::StopToken interrupted)
    : cluster_(&cluster),
      plan_(plan),
      interrupted_(interrupted),
      matcher_(plan.query),
      out_(cluster.loop()),
      progress_(cluster.loop(), plan.progress) {}

rt::Task<LogSearch::Result> LogSearch::run() {
  client::Consumer follower(*cluster_, {.buffer_bytes_max = kLogFetchBytes,
                                        .out_of_range = client::OutOfRange::kEarliest,
                                        .read_committed = true});
  Result result = co_await open_cursors();
  if (result) result = co_await read_stored();
  progress_.clear();
  sorter_.release_all(out_.text());
  co_await out_.flush();
  if (result) warn();
  if (result && plan_.follow && !enough()) result = co_await follow(&follower);
  co_await out_.finish();
  // Ends the fetch that waits for more.
  co_await cluster_->close();
  co_await follower.close();
  for (Cursor& cursor : cursors_) co_await cursor.consumer.close();
  co_return result;
}

rt::Task<LogSearch::Result> LogSearch::open_cursors() {
  CO_TRY(co_await find_topic(cluster_, plan_.topic));
  const std::size_t count = CO_TRY(co_await cluster_->topic(plan_.topic)).partitions.size();
  const std::size_t each =
      std::clamp<std::size_t>(kLogFetchBytes / std::max<std::size_t>(count, 1), 16 << 10, 1 << 20);
  // Retention may delete the oldest lines while they are read.
  const client::ConsumerOptions options{.partition_bytes_max = static_cast<std::int32_t>(each),
                                        .buffer_bytes_max = each,
                                        .out_of_range = client::OutOfRange::kEarliest,
                                        .read_committed = true};
  for (std::size_t i = 0; i < count && !enough(); ++i) {
    const base::PartitionIndex index(static_cast<std::int32_t>(i));
    Cursor& cursor =
        cursors_.emplace_back(*cluster_, options, base::TopicPartition{plan_.topic, index});
    CO_TRY(co_await cursor.consumer.assign(plan_.topic, {index}, plan_.from));
    CO_TRY(co_await cursor.consumer.read_until({client::StartAt::Kind::kLatest}));
  }
  co_return {};
}

rt::Task<LogSearch::Result> LogSearch::read_stored() {
  rt::Loop& loop = cluster_->loop();
  const base::Instant impatient = loop.now() + kLogPatience;
  std::vector<Cursor*> open;
  for (Cursor& cursor : cursors_) open.push_back(&cursor);
  while (!open.empty() && !enough()) {
    const auto behind = std::ranges::min_element(open, {}, &Cursor::reached);
    Cursor* cursor = *behind;
    if (cursor->consumer.reached_ends()) {
      open.erase(behind);
      continue;
    }
    const std::int64_t settled =
        std::min(cursor->reached, loop.wall_now()).value() - kLogLatenessMs;
    sorter_.release(loop.now() < impatient ? kNoLogTime : settled * 1000, kSortedLogBytes,
                    out_.text());
    auto batch = CO_TRY(co_await cursor->consumer.poll(loop.now() + kLogPollTime));
    if (batch) {
      cursor->reached = std::max(cursor->reached, batch->header().max_timestamp);
      CO_TRY(take(*batch));
    }
    if (out_.text().size() >= kLogFlushBytes || (loop.now() >= impatient && !out_.text().empty())) {
      progress_.clear();
      co_await out_.flush();
    }
    if (progress_.due()) show_progress();
  }
  co_return {};
}

// What arrives within one wait is sorted.
rt::Task<LogSearch::Result> LogSearch::follow(client::Consumer* consumer) {
  rt::Loop& loop = cluster_->loop();
  for (Cursor& cursor : cursors_) {
    const base::Offset from = cursor.consumer.position(cursor.partition).value_or(base::Offset(0));
    CO_TRY(co_await consumer->assign(plan_.topic, {cursor.partition.partition},
                                     {client::StartAt::Kind::kOffset, from.value()}));
  }
  while (!enough()) {
    co_await out_.flush();
    out_.check_reader();
    const base::Instant until = loop.now() + kLogPollTime;
    while (loop.now() < until) {
      auto batch = CO_TRY(co_await consumer->poll(until));
      if (batch) CO_TRY(take(*batch));
    }
    sorter_.release_all(out_.text());
    warn();
  }
  co_return {};
}

LogSearch::Result LogSearch::take(client::ConsumedBatch& batch) {
  record::RecordView record;
  while (TRY(batch.next(record))) {
    if (!record.value) continue;
    ++read_.records;
    read_.bytes += record.value->size();
    if (!told_of_schema_ && logformat::json_object_in(base::as_text(*record.value)).empty() &&
        decoding_hint(record, RecordPart::kValue)) {
      told_of_schema_ = true;
      progress_.clear();
      print_error(
          "warning: a value seems to name a schema, and is searched only as bytes; the console "
          "and decode() in `moldau sql` search its fields");
    }
    for (FoundLine& line : matcher_.match(base::as_text(*record.value), record.timestamp)) {
      sorter_.add(std::move(line));
    }
  }
  return {};
}

void LogSearch::warn() {
  for (const std::string& warning : matcher_.take_warnings()) print_error("warning: " + warning);
}

void LogSearch::show_progress() {
  std::int64_t left = 0;
  for (const Cursor& cursor : cursors_) left += cursor.consumer.remaining();
  progress_.show(read_, ", " + human_count(static_cast<std::uint64_t>(left)) + " to go");
}

}  // namespace moldau::cmd
