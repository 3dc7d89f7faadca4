// The fetching side of Consumer: one request per leader, and what its answer means.
#include <algorithm>
#include <functional>
#include <utility>

#include "base/result.h"
#include "client/consumer.h"
#include "client/internal/fetch_error.h"
#include "wire/fetch_request.h"
#include "wire/special_values.h"

namespace moldau::client {
namespace {

constexpr std::int32_t kNearPartitionBytes = 1 << 20;
constexpr std::int16_t kFetchVersionWithEpochs = 12;
// More elections than a new topic has had.
constexpr std::int64_t kEpochsOfRestoreMin = 500;

// Below `count`, and without a period whatever the sizes of the batches are.
std::ptrdiff_t scattered(base::Offset offset, std::size_t count) {
  constexpr std::uint64_t kGoldenRatio = 0x9E3779B97F4A7C15;
  const std::uint64_t mixed = static_cast<std::uint64_t>(offset.value()) * kGoldenRatio;
  return static_cast<std::ptrdiff_t>(((mixed >> 32) * count) >> 32);
}

}  // namespace

void Consumer::start_fetches() {
  if (buffered_bytes_ >= options_.buffer_bytes_max || scope_.stop_requested()) return;
  std::map<base::BrokerId, Wanted> wanted;
  for (auto& [id, partition] : partitions_) {
    if (partition.failed || partition.fetching || partition.not_before > loop_->now()) continue;
    if (partition.fetch_from >= limit_of(partition)) continue;
    const TopicInfo* info = cluster_->cached_topic(id.topic);
    const auto index = static_cast<std::size_t>(id.partition.value());
    const bool known = info != nullptr && index < info->partitions.size() &&
                       info->partitions[index].leader != base::kNoBroker;
    if (!known) {
      postpone(id, partition);
      continue;
    }
    partition.asked_epoch = info->partitions[index].leader_epoch;
    if (partition.cluster_id.empty()) partition.cluster_id = cluster_->cluster_id();
    if (std::exchange(partition.topic_id, info->id) != info->id) {
      // A topic that was created again has new epochs. A mirror or a restored topic continues them.
      const std::string before = std::exchange(partition.cluster_id, cluster_->cluster_id());
      const std::int64_t rise =
          std::int64_t{partition.asked_epoch.value()} - partition.fetched_epoch.value();
      partition.turned = partition.fetched_epoch != base::kNoLeaderEpoch &&
                         (before != partition.cluster_id || rise >= kEpochsOfRestoreMin);
      partition.read_epochs = {};
      if (!partition.turned) partition.fetched_epoch = base::kNoLeaderEpoch;
    }
    wanted[info->partitions[index].leader].push_back(id);
  }
  for (auto& [leader, list] : wanted) {
    bool& busy = busy_[leader];
    if (busy) continue;
    busy = true;
    // Only the first partition with records may exceed the limits (KIP-74). A busy one that has no
    // end would keep another's large batch out for ever, so each comes first now and then.
    if (const Partition& first = partitions_[list.front()];
        !first.ends_there && first.has_fetched) {
      std::ranges::rotate(list, list.begin() + scattered(first.fetch_from, list.size()));
    }
    for (const base::TopicPartition& id : list) partitions_[id].fetching = true;
    scope_.spawn(fetch(leader, std::move(list)));
  }
}

rt::Task<ClientResult<wire::FetchResponse>> Consumer::ask(base::BrokerId leader,
                                                          const Wanted& wanted) {
  const auto channel = CO_TRY(co_await cluster_->channel(leader));
  const bool with_epochs = channel
                               ->common_version(wire::ApiKey::kFetch, kFetchVersionWithEpochs,
                                                wire::FetchRequest::kStableVersion)
                               .has_value();
  const std::int32_t partition_bytes =
      options_.partition_bytes_max.value_or(channel->fetch_bytes(kNearPartitionBytes));
  wire::FetchRequest request;
  request.max_wait_ms = std::chrono::duration_cast<base::Milliseconds32>(options_.wait_max);
  request.min_bytes = options_.bytes_min;
  request.max_bytes = options_.bytes_max;
  request.isolation_level = options_.read_committed ? 1 : 0;
  bool have_ids = true;
  for (const base::TopicPartition& id : wanted) {
    const Partition& partition = partitions_[id];
    if (request.topics.empty() || request.topics.back().topic != id.topic) {
      request.topics.push_back({.topic = id.topic, .topic_id = partition.topic_id});
      have_ids = have_ids && !partition.topic_id.is_zero();
    }
    // A deposed leader with a shorter log would call the offset out of range, and the consumer
    // would reset itself. With the epoch in the request it gives an error that is retried
    // (KIP-320).
    request.topics.back().partitions.push_back(
        {.partition = id.partition,
         .current_leader_epoch = partition.asked_epoch,
         .fetch_offset = partition.fetch_from,
         .last_fetched_epoch = with_epochs ? partition.fetched_epoch : base::kNoLeaderEpoch,
         .partition_max_bytes = partition_bytes});
  }
  co_return co_await channel->call<wire::FetchResponse>(
      std::move(request),
      have_ids ? wire::FetchRequest::kStableVersion : wire::kFetchByNameVersion);
}

rt::Task<> Consumer::fetch(base::BrokerId leader, Wanted wanted) {
  const auto answer = co_await ask(leader, wanted);
  busy_[leader] = false;
  for (const base::TopicPartition& id : wanted) partitions_[id].fetching = false;
  ClientError error;
  if (!answer) {
    error = answer.error();
  } else if (answer->error_code != wire::ErrorCode::kNone) {
    error = {.kind = ClientErrorKind::kBroker,
             .code = answer->error_code,
             .message = "fetching from broker " + std::to_string(leader.value()) + ": " +
                        wire::to_string(answer->error_code)};
  } else {
    take(*answer, wanted);
    changed();
    co_return;
  }
  for (const base::TopicPartition& id : wanted) {
    if (Cluster::worth_retrying(error)) {
      postpone(id, partitions_[id]);
    } else {
      fail_partition(id, error);
    }
  }
  changed();
}

// Partitions that the answer leaves out had nothing new.
void Consumer::take(const wire::FetchResponse& answer, const Wanted& wanted) {
  std::map<base::TopicId, base::TopicName> names;
  for (const base::TopicPartition& id : wanted) names[partitions_[id].topic_id] = id.topic;
  for (const auto& topic : answer.responses) {
    base::TopicName name = topic.topic;
    if (!topic.topic_id.is_zero()) {
      const auto known = names.find(topic.topic_id);
      if (known == names.end()) continue;
      name = known->second;
    }
    for (const auto& said : topic.partitions) {
      const auto found = partitions_.find({.topic = name, .partition = said.partition_index});
      if (found == partitions_.end()) continue;
      if (said.error_code != wire::ErrorCode::kNone) {
        take_error(found->first, found->second, said.error_code);
      } else if (said.diverging_epoch.end_offset != base::kNoOffset) {
        take_truncation(found->first, found->second,
                        found->second.read_epochs.cut(said.diverging_epoch.epoch,
                                                      said.diverging_epoch.end_offset));
      } else {
        take_partition(found->first, found->second, said);
      }
    }
  }
}

void Consumer::take_partition(const base::TopicPartition& id, Partition& partition,
                              const wire::FetchResponse::PartitionData& said) {
  partition.backoff.reset();
  // Not a batch's own epoch: no checksum covers it, and a damaged one would pass for a
  // truncation each time that the batch is read.
  partition.fetched_epoch = partition.asked_epoch;
  partition.high_watermark =
      options_.read_committed ? said.last_stable_offset : said.high_watermark;
  if (!said.records || said.records->empty()) return;
  base::SharedBytes records = said.records->flatten();
  const base::Offset from = partition.fetch_from;
  // Only the headers: the next fetch starts after the last whole batch.
  record::BatchIterator batches(records);
  for (;;) {
    const auto batch = batches.next();
    if (!batch) break;  // Reported when it is taken.
    if (!*batch) break;
    if (const base::LeaderEpoch epoch = (*batch)->header().partition_leader_epoch;
        epoch <= partition.asked_epoch) {
      partition.read_epochs.note(epoch, std::max(from, (*batch)->header().base_offset));
    }
    partition.fetch_from = std::max(partition.fetch_from, (*batch)->header().next_offset());
    partition.has_fetched = true;
  }
  if (partition.fetch_from == from && batches.position() == 0 && batches.remaining() > 0) {
    fail_partition(
        id, {.kind = ClientErrorKind::kMalformed,
             .message = id.to_string() + ": the batch at offset " + std::to_string(from.value()) +
                        " is cut off, or not a record batch"});
    return;
  }
  buffered_bytes_ += records.size();
  buffered_.push_back({.partition = id, .records = std::move(records), .from = from});
  if (!options_.read_committed || !said.aborted_transactions) return;
  buffered_.back().aborted = *said.aborted_transactions;
  std::ranges::sort(buffered_.back().aborted, std::ranges::greater(),
                    &wire::FetchResponseAbortedTransaction::first_offset);
}

// The log may have grown again since, and then has other records at those offsets (KIP-320).
void Consumer::take_truncation(const base::TopicPartition& id, Partition& partition,
                               base::Offset end) {
  // A leader that disputes its own epoch must not be asked for ever.
  const bool own = partition.fetched_epoch == partition.asked_epoch;
  partition.fetched_epoch = own ? base::kNoLeaderEpoch : partition.asked_epoch;
  if (end >= partition.fetch_from) return;
  std::erase_if(buffered_, [&](const Buffered& one) {
    if (one.partition != id || one.error) return false;
    buffered_bytes_ -= one.records.size();
    return true;
  });
  partition.fetch_from = partition.position;
  if (end >= partition.position) return;
  std::string message = id.to_string() + " was truncated to offset " + std::to_string(end.value()) +
                        " after it was read up to " + std::to_string(partition.position.value());
  // An end in the lost records might never be reached.
  if (partition.turned && !partition.ends_there && options_.on_failover) {
    options_.on_failover(message);
  } else if (options_.out_of_range == OutOfRange::kFail) {
    return fail_partition(id, {.kind = ClientErrorKind::kBroker,
                               .code = wire::ErrorCode::kOffsetOutOfRange,
                               .message = std::move(message)});
  }
  partition.fetch_from = partition.position = end;
}

void Consumer::take_error(const base::TopicPartition& id, Partition& partition,
                          wire::ErrorCode code) {
  // A leader also says so of an epoch that it does not know. The next fetch goes without one.
  if (code == wire::ErrorCode::kOffsetOutOfRange &&
      std::exchange(partition.fetched_epoch, base::kNoLeaderEpoch) != base::kNoLeaderEpoch) {
    return;
  }
  ClientError error{.kind = ClientErrorKind::kBroker,
                    .code = code,
                    .message = id.to_string() + " at offset " +
                               std::to_string(partition.fetch_from.value()) + ": " +
                               internal::fetch_error_text(code)};
  if (code == wire::ErrorCode::kOffsetOutOfRange && options_.out_of_range != OutOfRange::kFail) {
    partition.read_epochs = {};
    partition.fetching = true;
    scope_.spawn(reset(
        id, {.kind = options_.out_of_range == OutOfRange::kEarliest ? StartAt::Kind::kEarliest
                                                                    : StartAt::Kind::kLatest}));
  } else if (Cluster::worth_retrying(error)) {
    postpone(id, partition);
  } else {
    fail_partition(id, std::move(error));
  }
}

// Looks for the nearest offset that exists.
rt::Task<> Consumer::reset(base::TopicPartition id, StartAt start) {
  const auto offset =
      co_await offset_at(id, start.kind == StartAt::Kind::kEarliest ? wire::kEarliestTimestamp
                                                                    : wire::kLatestTimestamp);
  Partition& partition = partitions_[id];
  partition.fetching = false;
  if (offset) {
    partition.fetch_from = *offset;
    partition.position = *offset;
  } else {
    fail_partition(id, offset.error());
  }
  changed();
}

void Consumer::fail_partition(const base::TopicPartition& id, ClientError error) {
  partitions_[id].failed = true;
  buffered_.push_back({.partition = id, .error = std::move(error)});
}

void Consumer::postpone(const base::TopicPartition& id, Partition& partition) {
  if (!partition.backoff) partition.backoff = cluster_->backoff();
  partition.not_before = loop_->now() + partition.backoff->next(loop_->rng());
  cluster_->mark_stale(id.topic);
  bool& refreshing = refreshing_[id.topic];
  if (refreshing || scope_.stop_requested()) return;
  refreshing = true;
  scope_.spawn(refresh_topic(id.topic));
}

// A failure shows at the partitions: they stay postponed and ask again.
rt::Task<> Consumer::refresh_topic(base::TopicName topic) {
  const auto info = co_await cluster_->topic(topic);
  refreshing_[topic] = false;
  const bool hopeless = !info && !Cluster::worth_retrying(info.error());
  if (hopeless && info.error().kind != ClientErrorKind::kStopped) {
    for (const auto& [id, partition] : partitions_) {
      if (id.topic == topic && !partition.failed) fail_partition(id, info.error());
    }
  }
  changed();
}

}  // namespace moldau::client
