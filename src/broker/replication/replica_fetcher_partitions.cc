// The half of ReplicaFetcher that acts on single partitions: appends, truncation, and the way back
// into the session after an error.
#include <algorithm>
#include <chrono>
#include <expected>
#include <string>
#include <utility>

#include "base/planted.h"
#include "metadata/expiry_feature.h"
#include "replication/aligned_records.h"
#include "replication/hole_exchange.h"
#include "replication/replica_fetcher.h"
#include "replication/replica_manager.h"
#include "replication/reused_epoch.h"
#include "rt/sleep.h"
#include "storage/tier_access.h"
#include "wire/list_offsets_request.h"
#include "wire/list_offsets_response.h"
#include "wire/replication_tags.h"
#include "wire/special_values.h"
#include "wire/tag_content.h"

namespace moldau::broker {
namespace {

// After a change of leader most errors say only that one side has not seen it yet.
constexpr base::Duration kPartitionBackoffMin = std::chrono::milliseconds(5);
// A throttle saves up a second of unused time. Balancing forgoes so much of it, because such a
// burst at the start of each round would delay the producers.
constexpr base::Duration kForgoneCredit = std::chrono::milliseconds(950);

bool is_metadata_lag(wire::ErrorCode error) {
  using enum wire::ErrorCode;
  return error == kNotLeaderOrFollower || error == kFencedLeaderEpoch ||
         error == kUnknownLeaderEpoch || error == kUnknownTopicId ||
         error == kUnknownTopicOrPartition || error == kLeaderNotAvailable;
}

// The whole batches; Apache Kafka may end with a part of one.
std::expected<base::ReusedVector<record::StoredBatch>, std::string> checked_batches(
    const base::ByteChain& records) {
  base::ReusedVector<record::StoredBatch> batches;
  record::BatchIterator iterator(records.flatten());
  for (;;) {
    const auto next = iterator.next();
    if (!next) return std::unexpected("the leader sent a malformed batch");
    const std::optional<record::BatchView>& batch = *next;
    if (!batch) return batches;
    if (batch->magic() != record::kMagic2) {
      return std::unexpected(
          "the leader has records in a format older than Kafka 0.11's, which "
          "cannot be copied; wait until retention has removed them");
    }
    if (!batch->check_crc())
      return std::unexpected("the leader sent a batch with a wrong checksum");
    batches.push_back(batch->stored());
  }
}

// Where the two logs last agree. When this log lacks the leader's epoch, the next fetch may find
// that they part even earlier.
base::Offset common_end(const storage::Log& log, base::LeaderEpoch epoch, base::Offset leader_end) {
  const base::Offset own_end = log.end_offset_for_epoch(epoch).end_offset;
  return std::min(leader_end, own_end == base::kNoOffset ? log.end_offset() : own_end);
}

// The leader decides what is old enough, by its clock and its settings. One that does not tell of
// each compaction leaves that to the follower.
void limit_compaction(const ReplicaManager& replicas, base::BrokerId leader, storage::Log& log,
                      const wire::Compaction& told) {
  const ImagePtr image = replicas.image();
  const metadata::BrokerRegistration* broker = image->broker(leader);
  constexpr base::Offset kAll(INT64_MAX);
  if (broker != nullptr && !broker->features.contains(metadata::kExpiryFeature)) {
    log.set_compaction_limits({.compacted_upto = kAll, .purged_upto = kAll});
    return;
  }
  log.set_compaction_limits(
      {.compacted_upto = told.compacted_upto, .purged_upto = told.purged_upto});
}

// False when the fetched records lack tombstones or markers that this replica may need.
bool follows_compaction(ReplicaManager& replicas, Partition& partition,
                        const wire::FetchResponse::PartitionData& data) {
  storage::Log& log = *partition.log();
  storage::CompactionMarks leader{.compacted_upto = data.high_watermark};
  if (const auto tag = wire::compaction_in(data.unknown_tags)) {
    leader.compacted_upto = tag->compacted_upto;
    // Only committed offsets are purged. A mark that says otherwise is from before an unclean
    // election, and must not empty a replica on which the controller counts.
    const bool complete =
        log.end_offset() >= data.high_watermark && replicas.may_be_elected(partition.id());
    if (!complete) leader.purged_upto = tag->purged_upto;
  }
  if (log.follow_compaction(leader, partition.replica()->leader_epoch())) return true;
  LOG_WARN(replicas.loop().log(), "replication",
           "this replica of {topic}-{partition} ends at offset {end}, and its leader has removed "
           "tombstones or transaction markers up to offset {offset}; it copies the log afresh. To "
           "avoid that, set delete.retention.ms above the longest outage of a broker",
           partition.topic(), partition.id().partition, log.end_offset(), leader.purged_upto);
  replicas.loop().mark("follower copies afresh");
  return false;
}

}  // namespace

rt::Task<> ReplicaFetcher::take_response(base::ReusedVector<ResponsePart::Item> items,
                                         replica::FetchLoad* load) {
  rt::Loop& loop = replicas_->loop();
  storage::LogStore& store = replicas_->log_store();
  base::ReusedVector<Ticket> appended;
  looks_ += items.size();
  for (const auto& [topic_id, data] : items) {
    if (data.records && !data.records->empty() && !store.has_room()) {
      load->lacks_room = true;
      // Other loops must not wait for this one, which gets the rest over a connection of its own.
      if (sharing_.shares()) break;
      co_await store.room(scope_.token());
      if (scope_.stop_requested()) co_return;
    }
    // What left the session since the request is of a log that may have changed.
    const auto found = followed_.find({topic_id, data.partition_index});
    if (found == followed_.end() || !found->second.in_session || found->second.syncing) continue;
    Followed& followed = found->second;
    const Ticket ticket = ticket_of(followed);
    if (!take_partition(followed, data)) continue;
    if (followed.partition->log()->end_offset() < data.high_watermark) load->catches_up = true;
    followed.syncing = true;
    ++syncing_;
    scope_.spawn(acknowledge(ticket));
    appended.push_back(ticket);
  }
  items.clear();
  const base::Instant slow_at = loop.now() + replica::kSharedSyncWaitMax;
  const base::Instant deadline = sharing_.shares() ? slow_at : base::kNever;
  for (const Ticket& ticket : appended) {
    Followed* followed = find(ticket);
    while (followed != nullptr && followed->syncing && loop.now() < deadline) {
      co_await synced_.wait(deadline);
      followed = find(ticket);
    }
    if (followed == nullptr || !followed->syncing) continue;
    // In the session it would get the same records again.
    loop.mark("shared fetch leaves a slow sync behind");
    forget(*followed);
  }
  load->syncs_slowly = loop.now() >= slow_at;
}

rt::Task<> ReplicaFetcher::acknowledge(Ticket ticket) {
  storage::Result<void> durable;
  if (const Followed* followed = find(ticket)) {
    const Partition::Use use(*followed->partition);
    storage::Log& log = *followed->partition->log();
    const bool at_once = base::planted(base::PlantedBug::kFollowerFetchesUnsynced);
    durable = co_await log.wait_durable(at_once ? log.durable_end() : log.end_offset());
  }
  --syncing_;
  synced_.notify_all();
  Followed* followed = find(ticket);
  if (followed == nullptr) co_return;
  followed->syncing = false;
  if (!durable) {
    retry_later(*followed, durable.error().message);
  } else if (followed->ready) {
    changed(ticket.id);
  }
}

bool ReplicaFetcher::take_partition(Followed& followed, const PartitionData& data) {
  if (data.error_code == wire::ErrorCode::kNone ||
      data.error_code == wire::ErrorCode::kOffsetOutOfRange) {
    followed.partition->recovery().keeper.set_missing_on_leader(
        replica::missing_start_in(data.unknown_tags));
  }
  if (data.error_code != wire::ErrorCode::kNone) {
    take_error(followed, data.error_code);
    return false;
  }
  Partition& partition = *followed.partition;
  const Ticket ticket = ticket_of(followed);
  const bool diverges = data.diverging_epoch.end_offset != base::kNoOffset;
  const bool has_claimed = std::exchange(followed.claims, diverges);
  if (diverges && !has_claimed) {
    retry_later(followed, "");
    return false;
  }
  if (diverges) {
    leave_session(followed);
    const base::Offset end =
        common_end(*partition.log(), data.diverging_epoch.epoch, data.diverging_epoch.end_offset);
    scope_.spawn(truncate(ticket, {.end = end}, {}));
    return false;
  }
  partition.recovery().keeper.matched_leader();
  partition.recovery().keeper.note_incomplete(
      leader_, wire::has_tag(data.unknown_tags, wire::kIncompleteTag));
  followed.leader_start = data.log_start_offset;
  const bool has_records = data.records && !data.records->empty();
  if (has_records && !follows_compaction(*replicas_, partition, data)) {
    leave_session(followed);
    const base::Offset start = std::max(data.log_start_offset, base::Offset(0));
    scope_.spawn(truncate(ticket, {.end = start, .everything = true}, {}));
    return false;
  }
  const base::Offset fetched_from = partition.log()->end_offset();
  const bool appended = has_records && append(followed, *data.records);
  if (find(ticket) == nullptr) return false;
  if (const auto marks = wire::compaction_in(data.unknown_tags)) {
    // Compaction would take the space that the rest of the copy needs.
    const bool catches_up = appended && partition.log()->end_offset() < data.high_watermark;
    limit_compaction(*replicas_, leader_, *partition.log(),
                     catches_up ? wire::Compaction() : *marks);
  }
  if (followed.ready) partition.as_follower().set_leader_high_watermark(data.high_watermark);
  // Also after an append that was refused: nothing else frees the space of a full disk.
  if (followed.leader_start > partition.log()->log_start_offset() &&
      !std::exchange(followed.moving_start, true)) {
    scope_.spawn(follow_log_start(ticket));
  }
  if (!followed.ready) return false;
  followed.backoff.reset();
  ReplicationThrottle* throttle =
      appended ? partition.as_follower().throttle_from(fetched_from) : nullptr;
  if (throttle == nullptr || !data.records) return appended;
  const base::Instant now = replicas_->loop().now();
  const bool balances = throttle == &replicas_->node().throttles().new_replicas;
  throttle->charge(data.records->size(), balances ? now + kForgoneCredit : now);
  if (throttle->free_at() <= now) return true;
  leave_session(followed);
  scope_.spawn(make_ready(ticket, base::Duration(0)));
  return false;
}

bool ReplicaFetcher::append(Followed& followed, const base::ByteChain& records) {
  auto batches = checked_batches(records);
  if (!batches) retry_later(followed, batches.error());
  if (!batches || batches->empty()) return false;
  const Ticket ticket = ticket_of(followed);
  followed.gets_large_batches = records.size() >= batches->size() * kPlacedBatchBytesMin;
  clip_placeholder(batches->front(), followed.partition->log()->end_offset());
  const base::Offset first = batches->front().header.base_offset;
  if (first < followed.partition->log()->end_offset()) {
    // DeleteRecords has put the leader's log start, where this log began, inside a batch.
    leave_session(followed);
    scope_.spawn(truncate(ticket, {.end = first}, std::move(*batches)));
    return false;
  }
  const auto appended = followed.partition->as_follower().append_fetched(*batches);
  // A replica that cannot append may have left this fetcher.
  if (!appended && find(ticket) != nullptr) retry_later(followed, appended.error().message);
  return appended.has_value();
}

void ReplicaFetcher::take_error(Followed& followed, wire::ErrorCode error) {
  if (error == wire::ErrorCode::kOffsetOutOfRange) {
    leave_session(followed);
    scope_.spawn(return_into_range(ticket_of(followed)));
    return;
  }
  if (error == wire::ErrorCode::kOffsetMovedToTieredStorage) {
    leave_session(followed);
    scope_.spawn(begin_from_store(ticket_of(followed)));
    return;
  }
  retry_later(followed, is_metadata_lag(error) ? "" : wire::to_string(error));
}

void ReplicaFetcher::retry_later(Followed& followed, std::string_view error) {
  if (!error.empty()) {
    partition_log_.write(base::LogLevel::kWarn,
                         "cannot copy {}-{} from broker {}: {}; trying again",
                         {followed.partition->topic().view(),
                          followed.partition->id().partition.value(), leader_.value(), error});
  }
  const base::Duration longest = replicas_->node().config().replication.fetch_backoff;
  if (!followed.backoff) {
    followed.backoff.emplace(kPartitionBackoffMin, std::max(kPartitionBackoffMin, longest));
  }
  const base::Duration delay = followed.backoff->next();
  leave_session(followed);
  scope_.spawn(make_ready(ticket_of(followed), delay));
}

rt::Task<> ReplicaFetcher::make_ready(Ticket ticket, base::Duration delay) {
  rt::Loop& loop = replicas_->loop();
  if (delay.count() > 0) co_await rt::sleep_for(loop, delay, scope_.token());
  base::Instant turn = base::kNever;
  // In short steps, since the throttle may be lifted or the replica get in sync.
  while (find(ticket) != nullptr && find(ticket)->partition->log() != nullptr) {
    const Partition& partition = *find(ticket)->partition;
    const auto* throttle = partition.as_follower().throttle_from(partition.log()->end_offset());
    if (throttle == nullptr) break;
    // New replicas queue up. If each waited for the later ones' debt too, all would fetch at once.
    const bool queues = throttle == &replicas_->node().throttles().new_replicas;
    turn = queues ? std::min(turn, throttle->free_at()) : throttle->free_at();
    if (turn <= loop.now()) break;
    co_await rt::sleep_until(loop, std::min(turn, loop.now() + std::chrono::seconds(1)),
                             scope_.token());
  }
  Followed* followed = find(ticket);
  if (followed == nullptr) co_return;
  const storage::Result<void> prepared =
      co_await followed->partition->as_follower().prepare_to_follow();
  followed = find(ticket);
  if (followed == nullptr) co_return;
  if (!prepared) co_return retry_later(*followed, prepared.error().message);
  if (may_end_in_reused_epoch(*replicas_, *followed->partition)) {
    if (!co_await rule_out_reused_epoch(ticket)) co_return;
    followed = find(ticket);
    if (followed == nullptr) co_return;
  }
  limit_compaction(*replicas_, leader_, *followed->partition->log(), {});
  // A leader that has missed a deletion need not diverge.
  if (followed->partition->log()->log_start_offset() > base::Offset(0)) followed->claims = true;
  followed->ready = true;
  changed(ticket.id);
}

rt::Task<bool> ReplicaFetcher::rule_out_reused_epoch(Ticket ticket) {
  if (!co_await comparing_.acquire(1, scope_.token())) co_return false;
  EpochComparison found;
  if (const Followed* waited = find(ticket)) {
    found = co_await compare_last_epoch(replicas_, waited->partition, leader_);
  }
  comparing_.release(1);
  Followed* followed = find(ticket);
  if (followed == nullptr) co_return false;
  if (found.kind == EpochComparison::Kind::kNoDifference) co_return true;
  if (found.kind == EpochComparison::Kind::kAskAgain) {
    retry_later(*followed, "");
    co_return false;
  }
  LOG_WARN(replicas_->loop().log(), "replication",
           "broker {leader} has other records of {topic}-{partition}, or none to compare, in the "
           "leader epoch that "
           "begins at offset {offset}, as after a restore of the controllers. This replica sets "
           "its own aside; `moldau check` names the files",
           leader_, followed->partition->topic(), ticket.id.partition, found.epoch_start);
  co_await truncate(ticket, {.end = found.epoch_start}, {});
  co_return false;
}

rt::Task<> ReplicaFetcher::truncate(Ticket ticket, Truncation truncation,
                                    base::ReusedVector<record::StoredBatch> then_append) {
  Followed* followed = find(ticket);
  if (followed == nullptr) co_return;
  const bool advances = truncation.end > followed->partition->log()->end_offset();
  auto done = co_await followed->partition->truncate(truncation);
  followed = find(ticket);
  if (followed != nullptr && done && !then_append.empty()) {
    done = followed->partition->as_follower().append_fetched(then_append);
    followed = find(ticket);
  }
  if (followed == nullptr) co_return;
  if (!done) co_return retry_later(*followed, done.error().message);
  // During a longer pause the leader's log start may pass this log's end again, for ever.
  if (advances && truncation.everything) followed->backoff.reset();
  // With the backoff growing, a truncation that changes nothing cannot spin.
  retry_later(*followed, "");
}

rt::Task<std::optional<base::Offset>> ReplicaFetcher::ask_offset(Ticket ticket,
                                                                 base::Timestamp which) {
  const Followed* followed = find(ticket);
  if (followed == nullptr) co_return std::nullopt;
  wire::ListOffsetsRequest request;
  request.replica_id = replicas_->node_id();
  auto& topic = request.topics.emplace_back();
  topic.name = followed->partition->topic();
  auto& asked = topic.partitions.emplace_back();
  asked.partition_index = ticket.id.partition;
  asked.current_leader_epoch = followed->partition->replica()->leader_epoch();
  asked.timestamp = which;
  const auto response = co_await list_offsets(std::move(request));
  if (!response || response->topics.empty() || response->topics.front().partitions.empty()) {
    co_return std::nullopt;
  }
  const auto& listed = response->topics.front().partitions.front();
  if (listed.error_code != wire::ErrorCode::kNone || listed.offset < base::Offset(0)) {
    co_return std::nullopt;
  }
  co_return listed.offset;
}

// Either retention on the leader has passed this log's end, or an unclean leader has less than it.
rt::Task<> ReplicaFetcher::return_into_range(Ticket ticket) {
  const std::optional<base::Offset> start = co_await ask_offset(ticket, wire::kEarliestTimestamp);
  const std::optional<base::Offset> end = co_await ask_offset(ticket, wire::kLatestTimestamp);
  Followed* followed = find(ticket);
  if (followed == nullptr) co_return;
  const base::Offset own_end = followed->partition->log()->end_offset();
  if (start && own_end < *start) {
    co_await truncate(ticket, {.end = *start, .everything = true}, {});
  } else if (end && own_end > *end) {
    co_await truncate(ticket, {.end = *end}, {});
  } else if (start && end) {
    co_await check_last_epoch(ticket);
  } else {
    retry_later(*followed, "");
  }
}

// The leader has the offsets that this replica needs next only in the store.
rt::Task<> ReplicaFetcher::begin_from_store(Ticket ticket) {
  const std::optional<base::Offset> local_start =
      co_await ask_offset(ticket, wire::kEarliestLocalTimestamp);
  Followed* followed = find(ticket);
  if (followed == nullptr) co_return;
  Partition& partition = *followed->partition;
  if (!local_start || partition.remote_log() == nullptr ||
      *local_start <= partition.log()->end_offset()) {
    co_return retry_later(*followed, "");
  }
  const Partition::Use use(partition);
  auto seed = co_await partition.remote_log()->seed_from(*local_start);
  followed = find(ticket);
  if (followed == nullptr) co_return;
  if (!seed) co_return retry_later(*followed, seed.error());
  if (partition.remote_log() == nullptr) co_return retry_later(*followed, "");
  replicas_->loop().mark("follower begins from the store");
  const base::Offset end = seed->offset;
  co_await truncate(ticket,
                    {.end = end,
                     .everything = true,
                     .seed = std::make_shared<const storage::Seed>(std::move(*seed))},
                    {});
}

// A leader also responds with OFFSET_OUT_OF_RANGE to a last fetched epoch above its own. The batch
// may be committed, so the replica withdraws from the ISR before it truncates.
rt::Task<> ReplicaFetcher::check_last_epoch(Ticket ticket) {
  Followed* followed = find(ticket);
  if (followed == nullptr) co_return;
  const Partition::Use use(*followed->partition);
  storage::Log& log = *followed->partition->log();
  const base::LeaderEpoch own = log.latest_epoch().value_or(base::kNoLeaderEpoch);
  const base::LeaderEpoch current = followed->partition->replica()->leader_epoch();
  if (own <= current) co_return retry_later(*followed, "");
  const storage::Result<void> noted = co_await log.distrust_last_epoch();
  followed = find(ticket);
  if (followed == nullptr) co_return;
  if (!noted) co_return retry_later(*followed, noted.error().message);
  retry_later(*followed, "this replica ends with leader epoch " + std::to_string(own.value()) +
                             ", and the leader is in epoch " + std::to_string(current.value()) +
                             ". Compare the batches of both with `moldau log dump`, and remove "
                             "the damaged replica's directory while its broker is stopped");
}

rt::Task<> ReplicaFetcher::follow_log_start(Ticket ticket) {
  Followed* followed = find(ticket);
  while (followed != nullptr) {
    const Partition::Use use(*followed->partition);
    storage::Log& log = *followed->partition->log();
    // The rest follows with the response that raises the high watermark.
    const base::Offset start = std::min(followed->leader_start, log.high_watermark());
    const bool moves = start > log.log_start_offset();
    const bool moved = moves && co_await log.delete_records_to(start, storage::Remover::kFollower);
    followed = find(ticket);
    if (!moved) break;
  }
  if (followed == nullptr) co_return;
  followed->moving_start = false;
  if (followed->partition->log()->log_start_offset() >= followed->leader_start)
    tell_leader(ticket.id);
}

}  // namespace moldau::broker
