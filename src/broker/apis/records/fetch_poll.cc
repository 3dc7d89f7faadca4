#include "apis/records/fetch_poll.h"

#include <algorithm>
#include <list>
#include <optional>
#include <utility>

#include "apis/api_context.h"
#include "record/placeholder.h"
#include "replication/read_policy.h"
#include "server/response_weight.h"

namespace moldau::broker {
namespace {

// For one partition of a fetch. A read ends with its segment, or at the consumer's limit of bytes.
constexpr int kReadsPastEmptyMax = 64;

using FetchWatches = std::list<FetchWatch, base::ReusedAllocator<FetchWatch>>;

std::size_t most_asked(const base::ReusedVector<FetchItem>& items) {
  std::size_t most = 0;
  for (const FetchItem& item : items) most = std::max(most, item.bytes_left);
  return most;
}

// A reader never comes back to an offset, so it waits for lost records that another replica may
// have.
void end_before_wanted(const Partition* partition, ReadOutcome& outcome) {
  const storage::Log* log = partition == nullptr ? nullptr : partition->log();
  if (log == nullptr || log->wanted().empty()) return;
  const base::Offset wanted = std::ranges::min(log->wanted());
  const base::SharedBytes bytes = outcome.records.flatten();
  record::BatchIterator batches(bytes);
  while (const std::optional<record::BatchView> batch = batches.next().value_or(std::nullopt)) {
    const record::BatchHeader& header = batch->header();
    if (!record::is_placeholder(header) || header.next_offset() <= wanted) continue;
    outcome.records = base::ByteChain(bytes.slice(0, batches.position() - batch->size()));
    outcome.next_offset = header.base_offset;
    if (outcome.records.empty()) outcome = {.error = wire::ErrorCode::kReplicaNotAvailable};
    return;
  }
}

// Copies nothing. The log maps no range that has an empty batch.
bool has_empty_batch(const base::ByteChain& records) {
  std::size_t at = 0;
  for (const base::SharedBytes& part : records.parts()) {
    if (part.mapping() != nullptr) return false;
    while (at < part.size()) {
      const auto header = record::parse_header(part.span().subspan(at));
      if (!header) return false;
      if (header->record_count == 0) return true;
      at += header->size();
    }
    at -= part.size();
  }
  return false;
}

// The last batch always stays, because it tells the consumer where to continue.
void remove_empty_batches(base::ByteChain& records) {
  if (!has_empty_batch(records)) return;
  base::ByteChain kept;
  record::BatchIterator batches(records.flatten());
  while (const std::optional<record::BatchView> batch = batches.next().value_or(std::nullopt)) {
    // A compressed message of the old formats has no count.
    const bool is_empty = batch->magic() == record::kMagic2 && batch->header().record_count == 0;
    if (!is_empty || batches.remaining() == 0) kept.append(batch->bytes());
  }
  if (batches.remaining() == 0) records = base::ByteChain(kept.flatten());
}

// The reads of one poll on one loop.
class LoopReads {
 public:
  LoopReads(ApiContext& shard, base::ReusedVector<FetchItem>& items, const FetchTerms& terms)
      : shard_(shard),
        items_(items),
        terms_(terms),
        consumer_(*terms.consumer),
        hold_(*terms.hold),
        bytes_left_(terms.bytes_max),
        weight_max_(hold_.budget().fetch_bytes_max(most_asked(items))),
        weight_(terms.sends_files),
        has_turn_(terms.granted_bytes > 0),
        first_bytes_max_(std::max(terms.granted_bytes, AnswerBudget::kBatchBytesUsual)) {
    if (!has_turn_ || terms.granted_bytes > AnswerBudget::kSmallRecordBytes) return;
    first_bytes_max_ = terms.granted_bytes;
    bytes_left_ = std::min(bytes_left_, terms.granted_bytes);
  }

  // Reads every item that may have more, the first time all of them. Returns how much more there
  // is for the answer than before.
  rt::Task<std::size_t> read() {
    std::size_t found = 0;
    for (FetchItem& item : items_) {
      if (!first_ && !has_news(item)) continue;
      Partition* partition = shard_.partitions().find(item.id);
      if (partition == nullptr) {
        set_error(item.data, wire::ErrorCode::kNotLeaderOrFollower);
        urgent_ = true;
        continue;
      }
      if (first_ && redirects(*partition, item)) continue;
      ReadTerms terms = read_terms(*partition, item);
      if (withheld_ || !has_memory_for(*partition, item)) {
        terms.bytes_max = 0;
        terms.at_least_one_batch = false;
        starved_ = urgent_ = true;
      }
      const std::uint32_t arrivals = partition->downloads_ended();
      ReadPolicy& policy = shard_.replicas().read_policy();
      const bool turned = !consumer_.for_link && policy.decides(*partition, terms.position);
      auto outcome = turned ? std::nullopt : partition->try_read(terms);
      if (!outcome) {
        hold_memory_for(terms);
        outcome = co_await (turned ? policy.read(partition, &terms) : partition->read(terms));
        partition = shard_.partitions().find(item.id);
      }
      if (outcome->withheld_bytes > 0 && hold_.try_batch(outcome->withheld_bytes)) [[unlikely]] {
        outcome = co_await read_withheld(item.id, terms, outcome->withheld_bytes);
        partition = shard_.partitions().find(item.id);
      }
      if (!consumer_.debugging) end_before_wanted(partition, *outcome);
      if (hides_empty_batches(partition, item, *outcome)) [[unlikely]] {
        co_await read_past_empty(item.id, terms, &*outcome);
      }
      item.awaits_tier = outcome->awaits_tier ? std::optional(arrivals) : std::nullopt;
      found += take(item, terms, *outcome);
    }
    first_ = false;
    co_return found;
  }

  // Something that the client must hear of now, whatever min_bytes says; or records that would
  // take room from other fetches while they wait for more.
  [[nodiscard]] bool urgent() const {
    return urgent_ || (!nothing_read_ && !hold_.budget().is_ample());
  }
  // Nothing was read, and a download may bring something.
  [[nodiscard]] bool awaits_only_tier() const {
    const auto awaits = [](const FetchItem& item) { return item.awaits_tier.has_value(); };
    return nothing_read_ && std::ranges::any_of(items_, awaits);
  }
  [[nodiscard]] bool starved() const { return starved_; }

  // False when something has moved since it was read.
  [[nodiscard]] bool watch(rt::TimedEvent& event, FetchWatches& watches) const {
    for (const FetchItem& item : items_) {
      if (has_news(item)) return false;
      shard_.partitions().find(item.id)->watch(watches.emplace_back(event));
    }
    return true;
  }

  // The bell can do all the waiting.
  [[nodiscard]] bool may_rest() const {
    const auto is_at_end = [this](const FetchItem& item) { return at_end(item) != nullptr; };
    return terms_.bell != nullptr && nothing_read_ && std::ranges::all_of(items_, is_at_end);
  }

  void leave_watches() {
    if (terms_.bell == nullptr) return;
    QuietSlice& slice = shard_.replicas().quiet_partitions().slice_of(*terms_.bell);
    for (FetchItem& item : items_) {
      Partition* partition = at_end(item);
      if (partition == nullptr) continue;
      slice.watch(*partition);
      item.watched_at = {.current_leader_epoch = item.current_leader_epoch,
                         .fetch_offset = item.next_offset,
                         .last_fetched_epoch = last_fetched_epoch(item)};
    }
  }

 private:
  rt::Task<ReadOutcome> read_withheld(base::TopicIdPartition id, ReadTerms terms,
                                      std::size_t bytes) {
    Partition* partition = shard_.partitions().find(id);
    if (partition == nullptr) co_return ReadOutcome{.error = wire::ErrorCode::kNotLeaderOrFollower};
    terms.bytes_max = 0;
    terms.first_bytes_max = bytes;
    co_return co_await partition->read(terms);
  }

  // Compaction keeps more empty batches than Kafka's does, for the producers' sequences. kafka-go
  // panics at two in a row, and neither it nor KafkaJS gets past a response that has no others.
  [[nodiscard]] bool hides_empty_batches(const Partition* partition, const FetchItem& item,
                                         const ReadOutcome& outcome) const {
    if (consumer_.for_link || consumer_.debugging || outcome.records.empty()) return false;
    const storage::Log* log = partition == nullptr ? nullptr : partition->log();
    return log != nullptr && item.next_offset < log->compacted_upto() &&
           has_empty_batch(outcome.records);
  }

  // Each further read stands for the consumer's next fetch. At the log's end, an error or a
  // download the consumer gets the last empty batch, so it never advances less than without these
  // reads.
  rt::Task<> read_past_empty(base::TopicIdPartition id, ReadTerms terms, ReadOutcome* outcome) {
    terms.position.last_fetched_epoch = base::kNoLeaderEpoch;
    remove_empty_batches(outcome->records);
    for (int reads = 0; reads < kReadsPastEmptyMax; ++reads) {
      Partition* partition = shard_.partitions().find(id);
      const bool is_alone = outcome->records.size() == record::kBatchHeaderBytes;
      if (partition == nullptr || !is_alone || !has_empty_batch(outcome->records)) break;
      terms.position.fetch_offset = outcome->next_offset;
      hold_memory_for(terms);
      ReadOutcome next = co_await partition->read(terms);
      if (next.withheld_bytes > 0 && hold_.try_batch(next.withheld_bytes)) {
        next = co_await read_withheld(id, terms, next.withheld_bytes);
      }
      if (next.records.empty() && next.withheld_bytes == 0) break;
      *outcome = std::move(next);
      remove_empty_batches(outcome->records);
    }
  }

  void hold_memory_for(const ReadTerms& terms) {
    const std::size_t batch =
        terms.at_least_one_batch ? std::min(first_bytes_max_, AnswerBudget::kBatchBytesUsual) : 0;
    hold_.set(weight_.bytes() + std::max(terms.bytes_max, batch));
  }

  // Who has begun to read may go on while memory lasts; who has the turn, to the end of its bytes.
  [[nodiscard]] bool has_memory_for(const Partition& partition, const FetchItem& item) {
    if (has_turn_ || hold_.budget().has_room()) return true;
    return partition.check_read(item.current_leader_epoch,
                                leader_only(partition, item.current_leader_epoch)) !=
               wire::ErrorCode::kNone ||
           partition.readable_end(consumer_.committed) <= item.next_offset;
  }

  // The item's partition, if a further read would yield the same offsets and no records, and only a
  // change that wakes its watches can alter that. An offset beyond the high watermark may go out of
  // range without one.
  [[nodiscard]] Partition* at_end(const FetchItem& item) const {
    const wire::FetchResponse::PartitionData& data = item.data;
    if (item.full || data.error_code != wire::ErrorCode::kNone ||
        data.diverging_epoch.end_offset != base::kNoOffset ||
        data.preferred_read_replica != base::kNoBroker || item.next_offset > data.high_watermark) {
      return nullptr;
    }
    Partition* partition = shard_.partitions().find(item.id);
    if (partition == nullptr) return nullptr;
    const replica::FetchPosition position = read_terms(*partition, item).position;
    const bool is_as_read = partition->check_read(item.current_leader_epoch,
                                                  position.leader_only) == wire::ErrorCode::kNone &&
                            partition->readable_end(consumer_.committed) <= item.next_offset &&
                            partition->readable_end(false) == data.high_watermark &&
                            partition->replica()->log_start() == data.log_start_offset;
    if (!is_as_read) return nullptr;
    const bool turned =
        !consumer_.for_link && shard_.replicas().read_policy().decides(*partition, position);
    return turned ? nullptr : partition;
  }

  // A consumer with a rack that knows the leader's epoch was sent here, perhaps by a selector that
  // this broker lacks. Any other has missed a change of leader, and would stay on a follower that
  // learns late of new records.
  [[nodiscard]] bool leader_only(const Partition& partition, base::LeaderEpoch told) const {
    const bool was_sent = !consumer_.rack.empty() && told != base::kNoLeaderEpoch;
    if (consumer_.debugging || was_sent) return !partition.as_follower().in_isr();
    return !consumer_.from_followers || !partition.as_follower().serves_consumers();
  }

  // Sends the consumer to a replica in its own rack (KIP-392).
  bool redirects(const Partition& partition, FetchItem& item) {
    if (!consumer_.from_followers ||
        partition.check_read(item.current_leader_epoch) != wire::ErrorCode::kNone) {
      return false;
    }
    item.data.preferred_read_replica =
        partition.as_leader().replica_in_rack(consumer_.rack, item.next_offset);
    if (item.data.preferred_read_replica == base::kNoBroker) return false;
    item.data.high_watermark = partition.readable_end(false);
    item.data.last_stable_offset = partition.readable_end(true);
    item.data.log_start_offset = partition.replica()->log_start();
    item.data.records.emplace();
    urgent_ = true;
    return true;
  }

  [[nodiscard]] ReadTerms read_terms(const Partition& partition, const FetchItem& item) const {
    // Nobody knows beforehand whether the records will be mapped.
    const std::size_t room = weight_max_ - std::min(weight_max_, weight_.bytes());
    return {.position = {.fetch_offset = item.next_offset,
                         .current_leader_epoch = item.current_leader_epoch,
                         .last_fetched_epoch = last_fetched_epoch(item),
                         .leader_only = leader_only(partition, item.current_leader_epoch),
                         .isolation = consumer_.committed ? replica::Isolation::kCommitted
                                                          : replica::Isolation::kHighWatermark},
            .bytes_max = std::min({item.bytes_left, bytes_left_, room}),
            .at_least_one_batch = nothing_read_,
            .first_bytes_max = first_bytes_max_,
            .waits_for_tier = false};
  }

  // Where the read goes on it follows what this log has just said.
  [[nodiscard]] static base::LeaderEpoch last_fetched_epoch(const FetchItem& item) {
    const bool has_records = item.data.records && !item.data.records->empty();
    return has_records ? base::kNoLeaderEpoch : item.last_fetched_epoch;
  }

  std::size_t take(FetchItem& item, const ReadTerms& terms, ReadOutcome& outcome) {
    const std::size_t size = outcome.records.size();
    weight_.add(outcome.records);
    hold_.set(weight_.bytes());
    const base::Offset upto = outcome.decision.upto;
    const bool refused = outcome.error != wire::ErrorCode::kNone || outcome.decision.diverging;
    urgent_ = urgent_ || refused;
    fill_partition_data(item.data, outcome);
    if (refused) return 0;
    if (outcome.awaits_tier) {
      item.full = true;
      return 0;
    }
    if (outcome.withheld_bytes > 0) {
      item.withheld_bytes = outcome.withheld_bytes;
      item.full = withheld_ = urgent_ = true;
      return 0;
    }
    item.next_offset = outcome.next_offset;
    item.seen_end = std::max(item.seen_end, upto);
    nothing_read_ = nothing_read_ && size == 0;
    // A batch that is not readable to its end yet (nothing came although one batch might) is no
    // reason to answer.
    item.full = outcome.next_offset < upto && (size > 0 || !terms.at_least_one_batch);
    // What the loop's limit holds back only the next fetch can bring; what the partition's own
    // limit holds back counts as the most that the client wants of it.
    if (item.full && terms.bytes_max < item.bytes_left) urgent_ = true;
    const std::size_t found = item.full ? std::max(size, item.bytes_left) : size;
    item.bytes_left -= std::min(item.bytes_left, size);
    bytes_left_ -= std::min(bytes_left_, size);
    return found;
  }

  [[nodiscard]] bool has_news(const FetchItem& item) const {
    const Partition* partition = shard_.partitions().find(item.id);
    if (partition == nullptr) return true;
    if (partition->check_read(item.current_leader_epoch,
                              leader_only(*partition, item.current_leader_epoch)) !=
        wire::ErrorCode::kNone) {
      return true;
    }
    if (item.awaits_tier) return item.awaits_tier != partition->downloads_ended();
    return !item.full &&
           partition->readable_end(consumer_.committed) > std::max(item.next_offset, item.seen_end);
  }

  ApiContext& shard_;
  base::ReusedVector<FetchItem>& items_;
  const FetchTerms& terms_;
  const ConsumerKind& consumer_;
  AnswerBudget::Hold& hold_;
  std::size_t bytes_left_;
  std::size_t weight_max_;
  ResponseWeight weight_;  // of what was read
  bool has_turn_;
  std::size_t first_bytes_max_;
  bool starved_ = false;
  bool withheld_ = false;
  bool first_ = true;
  bool nothing_read_ = true;
  bool urgent_ = false;
};

}  // namespace

rt::Task<base::ReusedVector<FetchItem>> fetch_here(ApiContext& shard,
                                                   base::ReusedVector<FetchItem> items,
                                                   FetchTerms terms, FetchPoll* poll,
                                                   FetchPoll::Visit* visit, rt::StopToken token) {
  LoopReads reads(shard, items, terms);
  shard.log_store().reader_came();
  const base::Instant began = shard.loop().now();
  for (;;) {
    const std::size_t found = co_await reads.read();
    visit->complete = poll->add(found) || reads.urgent();
    visit->rests = !visit->complete && reads.may_rest();
    if (visit->complete || visit->rests) break;
    base::Instant deadline = terms.deadline;
    // Else a client that waits for nothing would ask again and again during a download.
    if (const RemoteStorage* remote = shard.replicas().remote_storage();
        terms.may_wait && remote != nullptr && remote->enabled() && reads.awaits_only_tier()) {
      deadline = std::max(deadline, began + remote->fetch_wait());
    }
    if (shard.loop().now() >= deadline) break;
    visit->parks = true;
    if (visit->ended) break;
    rt::TimedEvent event(shard.loop(), deadline);
    FetchWatches watches;
    if (!reads.watch(event, watches)) continue;
    visit->parked = &event;
    const base::Instant parked_at = shard.loop().now();
    const bool woken = co_await event.wait(token);
    visit->waited += shard.loop().now() - parked_at;
    visit->parked = nullptr;
    if (!woken || !event.happened()) break;
  }
  shard.log_store().reader_left();
  visit->starved = reads.starved();
  reads.leave_watches();
  co_return items;
}

}  // namespace moldau::broker
