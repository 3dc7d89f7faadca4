#include "replication/follower_reads.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

#include "metadata/replica_status.h"
#include "replication/joining_replicas.h"
#include "replication/replica_manager.h"
#include "rt/sync.h"
#include "wire/replication_tags.h"

namespace moldau::broker {
namespace {

// Zero for a log that was never compacted.
storage::CompactionMarks marks_of(const Partition* partition) {
  if (partition == nullptr || partition->log() == nullptr) return {};
  storage::CompactionMarks marks = partition->log()->compaction_marks();
  marks.compacted_upto = std::max(marks.compacted_upto, base::Offset(0));
  return marks;
}

void add_missing_start(const Partition* partition, wire::UnknownTags& tags) {
  if (partition == nullptr || partition->log() == nullptr || partition->remote_log() != nullptr)
    return;
  const replica::MissingStart missing = partition->recovery().keeper.missing_start();
  if (!missing.empty()) tags.push_back(replica::missing_start_tag(missing));
}

bool is_replica_offline(const metadata::Image& image, const base::TopicIdPartition& id,
                        base::BrokerId replica) {
  const metadata::Partition* partition = image.partition(id);
  const metadata::BrokerRegistration* broker = image.broker(replica);
  return partition != nullptr && broker != nullptr && partition->replicas.contains(replica) &&
         metadata::is_offline(*broker, *partition);
}

}  // namespace

// The partitions of one session on one loop.
class FollowerSlice {
 public:
  FollowerSlice(ReplicaManager& replicas, std::uint64_t& looks,
                const std::shared_ptr<SliceBell>& bell)
      : replicas_(&replicas), looks_(&looks), bell_(bell) {}

  rt::Task<FollowerNews> fetch(FollowerFetch asked);
  void end_wait() {
    ended_ = true;
    waiting_.notify_all();
  }
  [[nodiscard]] bool lost() const { return lost_; }
  [[nodiscard]] bool is_unused() const { return !visited_ && (lost_ || bell_.expired()); }

 private:
  // kTaken: the entry is being looked at or waits for its read, which will see any further change.
  enum class Stage : std::uint8_t { kUnchanged, kChanged, kTaken };
  // What the session knows. kDue: it comes without a further ring, or is here.
  enum class Told : std::uint8_t { kNothing, kNote, kDue };

  struct Entry final : FollowerWatch {
    Entry(FollowerSlice& of, const base::TopicIdPartition& named) : slice(&of), id(named) {}
    void partition_changed(bool urgent) override { slice->mark_changed(*this, urgent); }
    void displaced() override {
      slice->lost_ = true;
      slice->end_wait();
      slice->tell(true);
    }

    FollowerSlice* slice;
    base::TopicIdPartition id;
    replica::FetchPosition position;
    base::Offset log_start{-1};  // the follower's
    std::size_t bytes_max = 0;
    std::optional<std::uint16_t> block_place;
    base::Offset sent_high_watermark{-1};
    base::Offset sent_log_start{-1};
    storage::CompactionMarks sent_marks;
    std::uint64_t counted_in = 0;  // the last fetch that counted as the follower's progress
    std::uint64_t listed_in = 0;   // the last fetch whose response has an item of it
    std::size_t item = 0;
    base::PartitionEpoch seen_epoch{-1};  // the partition's, at the last fetch that was counted
    Stage stage = Stage::kUnchanged;
    bool waits_to_join = false;  // it is in joining_
    bool incomplete = false;     // the follower's log
    bool lacks_space = false;
    bool sent_incomplete = false;
  };

  void take_changes(const FollowerFetch& asked);
  void take_joining();
  void mark_changed(Entry& entry, bool urgent);
  void tell(bool urgent);
  rt::Task<> read_changed();
  // The read that the entry needs; nothing when it is done with.
  [[nodiscard]] std::optional<ReadTerms> look_at(Entry& entry);
  void count_progress(Entry& entry, Partition& partition);
  void take(Entry& entry, ReadOutcome outcome);
  [[nodiscard]] wire::FetchResponse::PartitionData& item_of(Entry& entry);

  ReplicaManager* replicas_;
  std::uint64_t* looks_;
  std::weak_ptr<SliceBell> bell_;
  Told told_ = Told::kDue;
  std::map<base::TopicIdPartition, Entry> entries_;
  std::deque<base::TopicIdPartition, base::ReusedAllocator<base::TopicIdPartition>> changed_;
  // For the next fetch: first those whose records did not fit, so that all get their turn.
  std::vector<base::TopicIdPartition> held_back_;
  std::vector<base::TopicIdPartition> again_;
  JoiningReplicas joining_;
  bool lost_ = false;
  bool visited_ = false;

  // Of the fetch that is under way.
  std::uint64_t fetch_number_ = 0;
  std::map<base::TopicIdPartition, replica::LogClaim> claims_;
  FollowerNews news_;
  base::Instant deadline_;
  std::size_t bytes_left_ = 0;
  bool session_continues_ = false;
  bool has_records_ = false;
  bool ended_ = false;
  rt::Signal waiting_{replicas_->loop()};
};

rt::Task<FollowerNews> FollowerSlice::fetch(FollowerFetch asked) {
  rt::Loop& loop = replicas_->loop();
  visited_ = true;
  told_ = Told::kDue;
  news_ = std::move(asked.news);
  deadline_ = asked.deadline;
  bytes_left_ = asked.bytes_max;
  session_continues_ = !asked.last;
  has_records_ = false;
  ended_ = false;
  if (std::exchange(fetch_number_, asked.number) != asked.number) {
    take_changes(asked);
    claims_ = std::move(asked.claims);
  }
  replicas_->log_store().reader_came();
  for (;;) {
    co_await read_changed();
    if (!asked.waits_here || ended_ || lost_ || loop.now() >= deadline_) break;
    const base::Instant since = loop.now();
    co_await waiting_.wait(deadline_);
    news_.waited += loop.now() - since;
  }
  replicas_->log_store().reader_left();
  visited_ = false;
  // A fetch that waits elsewhere may come back before it ends, so the slice still has to ring.
  if (!asked.waits_here) told_ = Told::kNothing;
  news_.session_lost = lost_;
  news_.ends_wait = ended_;
  news_.wants_next = asked.waits_here || !changed_.empty() || !held_back_.empty() ||
                     !again_.empty() || !joining_.empty();
  news_.deadline = deadline_;
  co_return std::exchange(news_, {});
}

void FollowerSlice::take_changes(const FollowerFetch& asked) {
  for (const base::TopicIdPartition& id : asked.forgotten) entries_.erase(id);
  for (auto* ids : {&held_back_, &again_}) {
    for (const base::TopicIdPartition& id : *ids) {
      if (const auto found = entries_.find(id); found != entries_.end()) {
        mark_changed(found->second, false);
      }
    }
    ids->clear();
  }
  take_joining();
  for (const FollowerTarget& target : asked.changed) {
    Entry& entry = entries_.try_emplace(target.id, *this, target.id).first->second;
    entry.position = {.fetch_offset = target.fetch_offset,
                      .current_leader_epoch = target.current_leader_epoch,
                      .last_fetched_epoch = target.last_fetched_epoch,
                      .replica = asked.follower,
                      .broker_epoch = asked.broker_epoch,
                      .isolation = replica::Isolation::kLogEnd};
    entry.log_start = target.log_start_offset;
    entry.incomplete = target.incomplete;
    entry.lacks_space = target.lacks_space;
    entry.block_place = target.block_place;
    entry.bytes_max = static_cast<std::size_t>(std::max(target.bytes_max, 0));
    // The follower may have ignored the last response about this partition.
    entry.sent_high_watermark = base::kNoOffset;
    entry.sent_log_start = base::kNoOffset;
    entry.sent_marks = {};
    mark_changed(entry, false);
  }
}

void FollowerSlice::take_joining() {
  for (const base::TopicIdPartition& id : joining_.take_due(replicas_->loop().now())) {
    const auto found = entries_.find(id);
    if (found == entries_.end()) continue;
    found->second.waits_to_join = false;
    mark_changed(found->second, false);
  }
}

void FollowerSlice::mark_changed(Entry& entry, bool urgent) {
  if (entry.stage == Stage::kUnchanged) {
    entry.stage = Stage::kChanged;
    changed_.push_back(entry.id);
  }
  if (urgent) waiting_.notify_all();
  tell(urgent);
}

void FollowerSlice::tell(bool urgent) {
  const Told told = urgent ? Told::kDue : Told::kNote;
  if (told_ >= told) return;
  told_ = told;
  const std::shared_ptr<SliceBell> bell = bell_.lock();
  if (bell == nullptr) return;
  const SliceChange change{.loop = replicas_->loop().index(), .urgent = urgent};
  if (urgent) return bell->ring(change);
  bell->note(change);
}

rt::Task<> FollowerSlice::read_changed() {
  // First the progress of all: it releases producers, who should not wait for reads from the disk.
  base::ReusedVector<std::pair<Entry*, ReadTerms>> reads;
  reads.reserve(changed_.size());
  if (news_.items.empty()) news_.items.reserve(changed_.size() + 1);
  while (!changed_.empty() && !lost_) {
    while (!changed_.empty()) {
      const auto found = entries_.find(changed_.front());
      changed_.pop_front();
      if (found == entries_.end() || found->second.stage != Stage::kChanged) continue;
      found->second.stage = Stage::kTaken;
      if (const auto terms = look_at(found->second)) reads.emplace_back(&found->second, *terms);
    }
    for (auto& [entry, terms] : reads) {
      entry->stage = Stage::kUnchanged;
      terms.bytes_max = std::min(terms.bytes_max, bytes_left_);
      terms.at_least_one_batch = !has_records_;
      Partition* partition = entry->partition();
      std::optional<ReadOutcome> outcome =
          ReadOutcome{.error = wire::ErrorCode::kNotLeaderOrFollower};
      if (partition != nullptr) outcome = partition->try_read(terms);
      take(*entry, outcome ? std::move(*outcome) : co_await partition->read(terms));
    }
    reads.clear();
    if (ended_) break;
  }
}

std::optional<ReadTerms> FollowerSlice::look_at(Entry& entry) {
  ++*looks_;
  Partition* partition = replicas_->partitions().find_awake(entry.id);
  ReadOutcome outcome{.error = wire::ErrorCode::kNotLeaderOrFollower};
  if (partition != nullptr) outcome = partition->as_leader().check_fetch(entry.position);
  if (const auto claim = claims_.find(entry.id); partition != nullptr && claim != claims_.end()) {
    partition->recovery().claims.weigh_claim(entry.position, claim->second, outcome);
  }
  if (outcome.error == wire::ErrorCode::kNone && !outcome.decision.diverging) {
    partition->as_leader().watch_for(entry.position.replica, entry);
    // Only a request shows where the follower is. Once for each, or a wait would count as one.
    if (std::exchange(entry.counted_in, fetch_number_) != fetch_number_) {
      count_progress(entry, *partition);
      outcome = partition->as_leader().check_fetch(entry.position);
    }
    const bool in_sync = partition->as_leader().is_in_sync(entry.position.replica);
    if (!in_sync && !std::exchange(entry.waits_to_join, true)) joining_.add(entry.id);
    if (!in_sync && entry.lacks_space) outcome.decision.upto = entry.position.fetch_offset;
    if (outcome.decision.upto > entry.position.fetch_offset) {
      const base::Instant free_at = replicas_->node().throttles().leader.free_at();
      if (in_sync || !partition->as_leader().is_throttled() || free_at <= replicas_->loop().now()) {
        return ReadTerms{.position = entry.position, .bytes_max = entry.bytes_max};
      }
      deadline_ = std::min(deadline_, free_at);
      held_back_.push_back(entry.id);
      outcome.decision.upto = entry.position.fetch_offset;
    }
  }
  entry.stage = Stage::kUnchanged;
  take(entry, std::move(outcome));
  return std::nullopt;
}

// A damaged follower stops fetching, has itself recorded as offline, and then truncates. A fetch
// that it sent before may still wait here or be on its way, and must not bring it back into the
// ISR. The session's next request is sent after this response, so it is younger than the partition
// epoch that is seen now. A later withdrawal raises that epoch, which fails the ISR expansion.
// Followers that withdraw always use sessions.
void FollowerSlice::count_progress(Entry& entry, Partition& partition) {
  const base::BrokerId follower = entry.position.replica;
  partition.log()->follower_fetches(follower, entry.position.fetch_offset);
  const base::PartitionEpoch epoch = partition.replica()->partition_epoch();
  const bool may_predate_epoch = std::exchange(entry.seen_epoch, epoch) != epoch;
  if (may_predate_epoch && session_continues_ && !partition.as_leader().is_in_sync(follower) &&
      is_replica_offline(*replicas_->image(), entry.id, follower)) {
    ended_ = true;
    return;
  }
  partition.recovery().keeper.note_incomplete(follower, entry.incomplete);
  partition.as_leader().follower_fetched(entry.position, entry.log_start, entry.lacks_space);
}

void FollowerSlice::take(Entry& entry, ReadOutcome outcome) {
  const replica::FetchDecision& decision = outcome.decision;
  const Partition* partition = entry.partition();
  // Records must not go out without their compaction marks.
  if (!outcome.records.empty() && (partition == nullptr || partition->log() == nullptr)) {
    outcome.error = wire::ErrorCode::kNotLeaderOrFollower;
  }
  if (outcome.error != wire::ErrorCode::kNone) {
    fill_partition_data(item_of(entry), outcome);
    item_of(entry).unknown_tags.clear();
    add_missing_start(replicas_->partitions().find_awake(entry.id), item_of(entry).unknown_tags);
    ended_ = true;
    entries_.erase(base::TopicIdPartition(entry.id));
    return;
  }
  if (partition != nullptr && partition->log() != nullptr) {
    outcome.decision.log_start =
        std::min(decision.log_start, partition->recovery().keeper.missing_start().from);
  }
  const std::size_t bytes = outcome.records.size();
  const bool high_watermark_moved =
      std::exchange(entry.sent_high_watermark, decision.high_watermark) != decision.high_watermark;
  const bool start_moved =
      std::exchange(entry.sent_log_start, decision.log_start) != decision.log_start;
  // After the read, so that the marks cover whatever its records lack.
  const storage::CompactionMarks marks = marks_of(partition);
  const bool marks_moved = std::exchange(entry.sent_marks, marks) != marks;
  if (bytes > 0 || decision.diverging) {
    // Should the follower drop the response, it gets the same again.
    again_.push_back(entry.id);
    ended_ = true;
  } else if (decision.upto > entry.position.fetch_offset) {
    held_back_.push_back(entry.id);
  }
  // DeleteRecords waits for the follower's start, and consumers may for its high watermark.
  if (start_moved && entry.log_start < decision.log_start) ended_ = true;
  if (high_watermark_moved && replicas_->serves_from_followers()) ended_ = true;
  const bool incomplete = partition != nullptr && partition->recovery().keeper.is_incomplete();
  const bool holes_changed = std::exchange(entry.sent_incomplete, incomplete) != incomplete;
  const bool moved = high_watermark_moved || start_moved || marks_moved || holes_changed;
  if (bytes == 0 && !decision.diverging && !moved) return;
  if (bytes > 0 && partition->as_leader().is_throttled() &&
      !partition->as_leader().is_in_sync(entry.position.replica)) {
    replicas_->node().throttles().leader.charge(bytes, replicas_->loop().now());
  }
  has_records_ = has_records_ || bytes > 0;
  bytes_left_ -= std::min(bytes_left_, bytes);
  fill_partition_data(item_of(entry), outcome);
  wire::UnknownTags& tags = item_of(entry).unknown_tags;
  tags.clear();
  if (marks != storage::CompactionMarks{}) {
    tags.push_back(wire::compaction_tag(
        {.compacted_upto = marks.compacted_upto, .purged_upto = marks.purged_upto}));
  }
  add_missing_start(partition, tags);
  if (incomplete) tags.push_back({.tag = wire::kIncompleteTag, .bytes = {}});
}

wire::FetchResponse::PartitionData& FollowerSlice::item_of(Entry& entry) {
  if (std::exchange(entry.listed_in, fetch_number_) != fetch_number_) {
    entry.item = news_.items.size();
    FollowerNews::Item& item = news_.items.emplace_back();
    item.topic_id = entry.id.topic_id;
    item.block_place = entry.block_place;
    item.data.partition_index = entry.id.partition;
  }
  return news_.items[entry.item].data;
}

FollowerReads::FollowerReads(ReplicaManager& replicas) : replicas_(&replicas) {}
FollowerReads::~FollowerReads() = default;

rt::Task<FollowerNews> FollowerReads::fetch(FollowerFetch asked) {
  const FollowerSessionKey key = asked.session;
  const bool last = asked.last && asked.waits_here;
  if (asked.bell != nullptr) {
    drop_unused();
    slices_.emplace(key, std::make_unique<FollowerSlice>(*replicas_, looks_, asked.bell));
  }
  const auto found = slices_.find(key);
  if (found == slices_.end()) co_return FollowerNews{.session_lost = true};
  FollowerNews news{.session_lost = true};
  if (!found->second->lost()) news = co_await found->second->fetch(std::move(asked));
  if (last || news.session_lost) slices_.erase(key);
  co_return news;
}

void FollowerReads::end_wait(const FollowerSessionKey& session) {
  if (const auto found = slices_.find(session); found != slices_.end()) found->second->end_wait();
}

void FollowerReads::drop_unused() {
  std::erase_if(slices_, [](const auto& named) { return named.second->is_unused(); });
}

}  // namespace moldau::broker
