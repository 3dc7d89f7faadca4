#include "client/consumer.h"

#include <algorithm>

#include "client/attempts.h"
#include "client/list_offsets.h"
#include "record/control.h"

namespace moldau::client {
namespace {

ClientError corrupt(const base::TopicPartition& partition, base::Offset offset,
                    const record::Fault& fault) {
  return {.kind = ClientErrorKind::kMalformed,
          .message = partition.to_string() + ", the batch at offset " +
                     std::to_string(offset.value()) +
                     " or after it cannot be read: " + fault.message};
}

}  // namespace

ClientResult<bool> ConsumedBatch::next(record::RecordView& record) {
  for (;;) {
    const auto more = reader_.next(record);
    if (!more) return std::unexpected(corrupt(partition_, header_.base_offset, more.error()));
    if (!*more || record.offset >= range_.end) return false;
    if (record.offset >= range_.from) return true;
  }
}

Consumer::Consumer(Cluster& cluster, ConsumerOptions options)
    : loop_(&cluster.loop()), cluster_(&cluster), options_(options), scope_(*loop_) {}

rt::Task<ClientResult<base::Offset>> Consumer::offset_at(base::TopicPartition partition,
                                                         base::Timestamp timestamp, bool stable) {
  for (Attempts attempts(*cluster_);;) {
    const TopicInfo info = CO_TRY(attempts.track(co_await cluster_->topic(partition.topic)));
    const auto index = static_cast<std::size_t>(partition.partition.value());
    if (partition.partition.value() < 0 || index >= info.partitions.size()) {
      co_return fail(ClientErrorKind::kUsage, "topic " + partition.topic.value() + " has " +
                                                  std::to_string(info.partitions.size()) +
                                                  " partitions; there is no " +
                                                  std::to_string(partition.partition.value()));
    }
    const auto offset = attempts.track(co_await list_offset(
        cluster_, info.partitions[index].leader, {.partition = partition, .timestamp = timestamp},
        options_.read_committed && (stable || !options_.awaits_transactions)));
    if (offset || !Cluster::worth_retrying(offset.error())) co_return offset;
    cluster_->mark_stale(partition.topic);
    if (!co_await attempts.pause()) co_return offset;
  }
}

rt::Task<ClientResult<base::Offset>> Consumer::resolve(base::TopicPartition partition,
                                                       StartAt start, base::Offset end) {
  switch (start.kind) {
    case StartAt::Kind::kLatest:
      co_return end;
    case StartAt::Kind::kOffset:
      co_return base::Offset(start.value);
    case StartAt::Kind::kTimestamp: {
      const base::Offset found =
          CO_TRY(co_await offset_at(partition, base::Timestamp(start.value)));
      co_return found < base::Offset(0) ? end : found;
    }
    case StartAt::Kind::kEarliest:
    case StartAt::Kind::kBeforeEnd:
      break;
  }
  const base::Offset earliest = CO_TRY(co_await offset_at(partition, wire::kEarliestTimestamp));
  if (start.kind == StartAt::Kind::kEarliest) co_return earliest;
  const std::int64_t count = std::min(start.value, end - earliest);
  co_return end - std::max<std::int64_t>(count, 0);
}

rt::Task<ClientResult<void>> Consumer::assign(base::TopicName topic,
                                              std::vector<base::PartitionIndex> partitions,
                                              StartAt start) {
  const TopicInfo info = CO_TRY(co_await cluster_->topic(topic));
  if (partitions.empty()) {
    for (std::size_t i = 0; i < info.partitions.size(); ++i) {
      partitions.emplace_back(static_cast<std::int32_t>(i));
    }
  }
  for (const base::PartitionIndex index : partitions) {
    const base::TopicPartition id{.topic = topic, .partition = index};
    const bool stable = start.kind == StartAt::Kind::kLatest;
    const base::Offset end = CO_TRY(co_await offset_at(id, wire::kLatestTimestamp, stable));
    const base::Offset from = CO_TRY(co_await resolve(id, start, end));
    partitions_[id] = {.topic_id = info.id,
                       .fetch_from = from,
                       .position = from,
                       .end = end,
                       .high_watermark = end};
  }
  co_return {};
}

void Consumer::read_range(const base::TopicPartition& partition, base::Offset from,
                          std::optional<base::Offset> end) {
  partitions_[partition] = {.fetch_from = from,
                            .position = from,
                            .end = end.value_or(from),
                            .ends_there = end.has_value(),
                            .high_watermark = end.value_or(from)};
}

rt::Task<ClientResult<void>> Consumer::read_until(StartAt end) {
  for (const base::TopicPartition& id : assignment()) {
    const base::Offset latest = CO_TRY(co_await offset_at(id, wire::kLatestTimestamp));
    const base::Offset limit = CO_TRY(co_await resolve(id, end, latest));
    partitions_[id].end = limit;
    partitions_[id].ends_there = true;
  }
  co_return {};
}

void Consumer::read_no_further(const base::TopicPartition& partition) {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return;
  found->second.end = found->second.position;
  found->second.ends_there = true;
}

void Consumer::changed() { sleeping_.notify_all(); }

base::Instant Consumer::next_retry() const {
  base::Instant next = base::kNever;
  for (const auto& [id, partition] : partitions_) {
    if (partition.failed || partition.fetching) continue;
    if (partition.not_before > loop_->now()) next = std::min(next, partition.not_before);
  }
  return next;
}

rt::Task<ClientResult<std::optional<ConsumedBatch>>> Consumer::poll(base::Instant until) {
  for (;;) {
    if (cluster_->closing() || scope_.stop_requested()) {
      co_return std::unexpected(Cluster::stopped());
    }
    start_fetches();
    auto batch = next_batch();
    if (!batch || batch->has_value()) co_return batch;
    if (loop_->now() >= until) co_return std::optional<ConsumedBatch>();
    co_await sleeping_.wait(std::min(until, next_retry()), cluster_->token());
  }
}

record::Result<bool> Consumer::Buffered::is_aborted(const record::BatchView& batch) {
  TRY(batch.check_crc());
  const record::BatchHeader& header = batch.header();
  while (!aborted.empty() && aborted.back().first_offset <= header.last_offset()) {
    aborting.insert(aborted.back().producer_id);
    aborted.pop_back();
  }
  if (!header.attributes.transactional() || !aborting.contains(header.producer_id)) return false;
  if (!header.attributes.control()) return true;
  const auto marker = TRY(record::read_end_txn(header, batch.body()));
  if (marker && !marker->committed) aborting.erase(header.producer_id);
  return true;
}

// The next batch of what is buffered; control batches, aborted ones, and batches before the wanted
// offset (a broker sends whole batches), only move the position.
ClientResult<std::optional<ConsumedBatch>> Consumer::next_batch() {
  while (!buffered_.empty()) {
    Buffered& front = buffered_.front();
    if (front.error) {
      const ClientError error = *front.error;
      buffered_.pop_front();
      return std::unexpected(error);
    }
    record::BatchIterator batches(front.records.slice(front.at));
    const auto view = batches.next();
    if (!view || !*view) {
      const base::TopicPartition id = front.partition;
      buffered_bytes_ -= front.records.size();
      buffered_.pop_front();
      if (view) continue;
      const ClientError error = corrupt(id, partitions_[id].position, view.error());
      partitions_[id].failed = true;
      return std::unexpected(error);
    }
    const record::BatchView& batch = **view;
    front.at += batches.position();
    Partition& partition = partitions_[front.partition];
    const base::Offset from = std::max(front.from, partition.position);
    if (partition.failed) continue;
    const auto aborted = front.is_aborted(batch);
    if (!aborted) {
      partition.failed = true;
      return std::unexpected(corrupt(front.partition, from, aborted.error()));
    }
    if (batch.header().next_offset() <= from) continue;
    const base::Offset limit = limit_of(partition);
    partition.position =
        std::max(partition.position, std::min(batch.header().next_offset(), limit));
    if (*aborted || batch.header().attributes.control() || batch.header().base_offset >= limit) {
      continue;
    }
    auto reader = record::RecordReader::open(batch, contexts_, options_.unpacked_bytes_max);
    if (!reader) {
      partition.failed = true;
      return std::unexpected(corrupt(front.partition, from, reader.error()));
    }
    return ConsumedBatch(front.partition, batch.header(), {.from = from, .end = limit},
                         std::move(*reader));
  }
  return std::optional<ConsumedBatch>();
}

std::optional<base::Offset> Consumer::position(const base::TopicPartition& partition) const {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return std::nullopt;
  return found->second.position;
}

bool Consumer::reached_ends() const {
  return std::all_of(partitions_.begin(), partitions_.end(), [](const auto& entry) {
    return entry.second.failed || entry.second.position >= entry.second.end;
  });
}

bool Consumer::reached_end(const base::TopicPartition& partition) const {
  const auto found = partitions_.find(partition);
  return found == partitions_.end() || found->second.failed ||
         found->second.position >= found->second.end;
}

std::int64_t Consumer::remaining() const {
  std::int64_t offsets = 0;
  for (const auto& [id, partition] : partitions_) {
    if (!partition.failed) offsets += std::max<std::int64_t>(0, partition.end - partition.position);
  }
  return offsets;
}

bool Consumer::caught_up() const {
  return std::all_of(partitions_.begin(), partitions_.end(), [](const auto& entry) {
    return entry.second.failed || entry.second.position >= entry.second.high_watermark;
  });
}

std::optional<base::TopicPartition> Consumer::held_back() const {
  for (const auto& [id, partition] : partitions_) {
    if (partition.position >= partition.high_watermark && !reached_end(id)) return id;
  }
  return std::nullopt;
}

std::vector<base::TopicPartition> Consumer::assignment() const {
  std::vector<base::TopicPartition> list;
  for (const auto& [id, partition] : partitions_) list.push_back(id);
  return list;
}

rt::Task<> Consumer::close() {
  scope_.stop();
  changed();
  co_await scope_.join();
  partitions_.clear();
  buffered_.clear();
  buffered_bytes_ = 0;
}

}  // namespace moldau::client
