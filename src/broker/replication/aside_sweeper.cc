#include "replication/aside_sweeper.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/result.h"
#include "metadata/deletion_debts.h"
#include "record/compare.h"
#include "record/placeholder.h"
#include "replication/absent_keys.h"
#include "replication/hole_filler.h"
#include "replication/replica_manager.h"
#include "replication/reused_epoch.h"
#include "rt/sleep.h"
#include "rt/work.h"
#include "storage/aside_file.h"

namespace moldau::broker {
namespace {

using AsideKind = storage::AsideFile::Kind;

constexpr base::Duration kSweepPause = std::chrono::seconds(1);
// Replicas wait for the space of a file through so many pauses, which outlast an election.
constexpr int kQuickAttemptsMax = 30;
// The other replica may get lost records back. The pause doubles, up to 17 hours.
constexpr base::Duration kCompareAgainAfter = std::chrono::minutes(1);
constexpr int kCompareDoublingsMax = 10;
// About 12 MiB. A file with more takes several passes over the other log.
constexpr std::size_t kAbsentKeysMax = 200'000;
// A search for keys that may have been deleted is often in vain, and only spares a week's wait.
constexpr int kReadsInDoubtMax = 64;
constexpr base::Offset kNoneAbsent{INT64_MAX};

// Not this broker, which sets records aside before it takes them out of its log.
base::BrokerId in_sync_witness(const metadata::Partition& registration, base::BrokerId self) {
  if (registration.leader != self) return registration.leader;
  for (const base::BrokerId id : registration.isr) {
    if (id != self) return id;
  }
  return base::kNoBroker;
}

class AsideComparison {
 public:
  enum class Verdict : std::uint8_t { kNeedless, kStays, kOnlyCopy, kUnknown };

  AsideComparison(ReplicaManager& replicas, storage::AsideFile file)
      : replicas_(&replicas), file_(std::move(file)) {}

  rt::Task<Verdict> run() {
    if (const std::optional<Verdict> verdict = read_metadata()) co_return *verdict;
    Verdict verdict = co_await compare_all();
    if (verdict == Verdict::kNeedless ||
        (verdict == Verdict::kStays && file_.kind == AsideKind::kStray)) {
      verdict = (co_await explain_absent()).value_or(verdict);
    }
    const ImagePtr image = replicas_->image();
    const metadata::Partition* present = image->partition(id_);
    if (present == nullptr || present->leader_epoch != leader_epoch_ ||
        !present->isr.contains(witness_)) {
      co_return Verdict::kUnknown;
    }
    // The offsets and epochs of a later topic with the same name say nothing about these records.
    const bool is_proven =
        all_held_ || file_.kind == AsideKind::kStray ||
        storage::is_dropped_from(file_.path, id_.topic_id, asked_epoch_, needless_bytes_);
    co_return verdict == Verdict::kNeedless && !is_proven ? Verdict::kStays : verdict;
  }

  [[nodiscard]] base::BrokerId witness() const { return witness_; }
  // At the start of the file.
  [[nodiscard]] std::uint64_t needless_bytes() const { return needless_bytes_; }
  // Those have a value whose key the other log lacks. A tombstone that is purged leaves the same
  // gap as a file that is removed.
  [[nodiscard]] bool is_in_doubt() const { return is_in_doubt_; }

 private:
  // Nothing when the batches have to decide.
  std::optional<Verdict> read_metadata() {
    const ImagePtr image = replicas_->image();
    const metadata::Topic* topic = image->topic(file_.partition.topic.view());
    const bool is_stray = file_.kind == AsideKind::kStray;
    if (topic == nullptr || (is_stray && topic->id != file_.topic_id)) return Verdict::kStays;
    id_ = {.topic_id = topic->id, .partition = file_.partition.partition};
    const metadata::Partition* registration = image->partition(id_);
    if (registration == nullptr) return Verdict::kStays;
    witness_ = in_sync_witness(*registration, replicas_->node_id());
    leader_epoch_ = registration->leader_epoch;
    const bool is_second_copy = registration->isr.size() < 2 && registration->replicas.size() > 1;
    if (witness_ == base::kNoBroker || (is_second_copy && !file_.crowds)) return Verdict::kUnknown;
    // A log that was copied from a link's source or from the store shows no trace of their losses.
    const bool has_other_source =
        metadata::may_have_objects(*image, *topic) ||
        std::ranges::any_of(replicas_->features(), [&](const auto& feature) {
          return feature->has_copied(
              image->configs(metadata::ResourceType::kTopic, topic->name.view()));
        });
    const bool expires = file_.kind == AsideKind::kUnconfirmed;
    follows_compaction_ = is_stray || expires ||
                          (file_.kind == AsideKind::kDropped && file_.crowds && !has_other_source);
    follows_deletion_ = is_stray || (expires && file_.crowds);
    follows_purges_ = is_stray || expires;
    return std::nullopt;
  }

  rt::Task<Verdict> compare_all() {
    for (;;) {
      const auto read =
          co_await storage::read_aside(&replicas_->loop(), file_.path, needless_bytes_);
      if (!read) co_return Verdict::kStays;
      if (read->batches.empty()) co_return Verdict::kNeedless;
      std::optional<Verdict> verdict = co_await compare(read->batches);
      if (!to_explain_.empty()) co_await collect_absent();
      if (!verdict && absent_->size() >= kAbsentKeysMax) verdict = co_await explain_absent();
      if (verdict) co_return *verdict;
      ASSERT(needless_bytes_ == read->end);
    }
  }

  rt::Task<> collect_absent() {
    co_await rt::run_work(
        replicas_->loop(),
        [keys = absent_, batches = std::exchange(to_explain_, {}), purged = response_.purged_upto] {
          for (const record::BatchView& batch : batches) keys->add(batch, purged);
          return true;
        });
  }

  // This and the next two yield nothing when the comparison can go on.
  rt::Task<std::optional<Verdict>> compare(std::vector<record::BatchView> batches) {
    for (const record::BatchView& batch : batches) {
      const record::BatchHeader& own = batch.header();
      if (own.magic != record::kMagic2) co_return Verdict::kStays;
      while (!theirs_.empty() && theirs_.front().header().next_offset() <= own.base_offset) {
        theirs_.pop_front();
      }
      if (theirs_.empty() || own.partition_leader_epoch != asked_epoch_) {
        asked_epoch_ = own.partition_leader_epoch;
        if (const auto verdict = co_await ask_from(own.base_offset)) co_return verdict;
      }
      if (!may_be_needless(batch)) co_return Verdict::kStays;
      needless_bytes_ += own.size();
    }
    co_return std::nullopt;
  }

  // Reads the other log for the records that have replaced the absent ones.
  rt::Task<std::optional<Verdict>> explain_absent() {
    const auto keys = std::exchange(absent_, std::make_shared<AbsentKeys>());
    base::Offset from = std::exchange(absent_from_, kNoneAbsent);
    if (keys->size() == 0) co_return std::nullopt;
    const auto may_be_deleted = [this](base::Offset offset) {
      return follows_purges_ && offset < std::max(response_.purged_upto, response_.log_start);
    };
    // A walk over all keys, or their release, would hold up the loop's requests.
    base::Offset last =
        co_await rt::run_work(replicas_->loop(), [keys] { return keys->last_offset(); });
    // Compaction removes aborted records before it reaches their marker.
    const base::Offset end = response_.end.offset;
    while (keys->size() > 0 &&
           (from < response_.compacted_upto || (from < end && keys->awaits_marker()))) {
      if (may_be_deleted(last) && (file_.crowds || ++reads_in_doubt_ > kReadsInDoubtMax)) break;
      if (co_await ask_from(from)) co_return Verdict::kUnknown;
      if (theirs_.empty()) break;
      from = theirs_.back().header().next_offset();
      co_await rt::run_work(replicas_->loop(), [keys, batches = std::exchange(theirs_, {}),
                                                upto = response_.compacted_upto] {
        for (const record::BatchView& batch : batches) {
          const record::BatchHeader& header = batch.header();
          if (header.base_offset < upto || header.attributes.control()) keys->explain_by(batch);
        }
        return true;
      });
    }
    if (keys->size() == 0) co_return std::nullopt;
    last = co_await rt::run_work(replicas_->loop(),
                                 [keys] { return std::exchange(*keys, {}).last_offset(); });
    if (!may_be_deleted(last)) co_return Verdict::kOnlyCopy;
    is_in_doubt_ = !file_.crowds;
    co_return std::nullopt;
  }

  rt::Task<std::optional<Verdict>> ask_from(base::Offset from) {
    auto response = co_await ask_replica(replicas_, witness_,
                                         {.partition = id_, .from = from, .epoch = asked_epoch_});
    if (!response) {
      const bool is_kafka = response.error() == FillOutcome::Kind::kUnsupported;
      co_return is_kafka ? Verdict::kStays : Verdict::kUnknown;
    }
    response_ = std::move(*response);
    theirs_.clear();
    record::BatchIterator batches(response_.batches);
    while (const auto batch = batches.next().value_or(std::nullopt)) {
      if (!batch->check_crc()) co_return Verdict::kStays;
      theirs_.push_back(*batch);
    }
    if (batches.remaining() > 0) co_return Verdict::kStays;
    co_return std::nullopt;
  }

  bool may_be_needless(const record::BatchView& batch) {
    const record::BatchHeader& own = batch.header();
    if (record::is_placeholder(own)) return true;
    const BatchFate fate =
        fate_of(own, theirs_.empty() ? nullptr : &theirs_.front().header(), response_);
    if (own.attributes.control() && absent_from_ != kNoneAbsent) to_explain_.push_back(batch);
    if (fate == BatchFate::kHeld) return true;
    all_held_ = false;
    if (may_be_reused(own.partition_leader_epoch, leader_epoch_, true)) return false;
    if (fate == BatchFate::kDeleted) return follows_deletion_;
    if (fate == BatchFate::kLacking || !follows_compaction_) return false;
    if (fate == BatchFate::kAbsent && !own.attributes.control()) {
      to_explain_.push_back(batch);
      absent_from_ = std::min(absent_from_, own.base_offset);
    }
    return true;
  }

  ReplicaManager* replicas_;
  storage::AsideFile file_;
  base::TopicIdPartition id_;
  base::BrokerId witness_{-1};
  base::LeaderEpoch leader_epoch_{-1};
  // Whether the file gives up the records that the topic has given up in these ways.
  bool follows_compaction_ = false;
  bool follows_deletion_ = false;
  bool follows_purges_ = false;
  base::LeaderEpoch asked_epoch_{-1};
  HoleResponse response_;
  std::deque<record::BatchView> theirs_;
  std::vector<record::BatchView> to_explain_;  // not yet in `absent_`
  std::shared_ptr<AbsentKeys> absent_ = std::make_shared<AbsentKeys>();
  base::Offset absent_from_ = kNoneAbsent;
  int reads_in_doubt_ = 0;
  bool is_in_doubt_ = false;
  std::uint64_t needless_bytes_ = 0;
  bool all_held_ = true;
};

void put_off(storage::AsideFile::Standing& standing, bool was_compared, base::Instant now) {
  if (was_compared) standing.attempts = std::max(standing.attempts, kQuickAttemptsMax);
  if (standing.attempts < kQuickAttemptsMax) {
    ++standing.attempts;
    return;
  }
  standing.stays = true;
  const int doublings = was_compared ? standing.attempts++ - kQuickAttemptsMax : 0;
  standing.due = now + kCompareAgainAfter * (1 << std::min(doublings, kCompareDoublingsMax));
}

// A stray's segment that is not proven needless lives on under a name that says for how long. A
// later comparison could not tell: the next purge puts every absent record in doubt.
rt::Task<storage::Result<void>> give_up_aside(rt::Loop* loop, storage::AsideFile file,
                                              const AsideComparison* comparison,
                                              AsideComparison::Verdict verdict) {
  const bool is_only_copy = verdict == AsideComparison::Verdict::kOnlyCopy;
  const std::uint64_t needless = comparison->needless_bytes();
  std::string kept;
  if (is_only_copy || comparison->is_in_doubt()) {
    const auto keep = is_only_copy ? storage::Keep::kCommitted : storage::Keep::kUnconfirmed;
    kept = CO_TRY(co_await storage::keep_stray_as(loop, file, keep));
  }
  const bool is_cut = verdict == AsideComparison::Verdict::kStays;
  CO_TRY(co_await (is_cut ? storage::trim_stray_before(&loop->disk(), file, needless)
                          : storage::remove_aside(&loop->disk(), file)));
  if (kept.empty()) {
    LOG_INFO(loop->log(), "replication",
             "removed {bytes} bytes of {path}: the in-sync replica on broker {broker} has those "
             "records, or has compacted or deleted them",
             needless, file.path, comparison->witness());
    loop->mark("needless copy removed");
  } else {
    LOG_INFO(loop->log(), "replication",
             "{path} is kept as {files}: it has records of which no copy or successor was found on "
             "broker {broker}",
             file.path, kept, comparison->witness());
  }
  co_return storage::Result<void>();
}

rt::Task<> sweep_file(ReplicaManager* replicas, std::shared_ptr<storage::AsideFile> file) {
  using enum AsideComparison::Verdict;
  rt::Loop& loop = replicas->loop();
  const bool crowded = file->crowds;
  AsideComparison comparison(*replicas, *file);
  const AsideComparison::Verdict verdict = co_await comparison.run();
  const std::uint64_t needless = comparison.needless_bytes();
  const bool is_stray = file->kind == AsideKind::kStray;
  if (verdict == kNeedless && comparison.is_in_doubt() && !is_stray) {
    // The file expires, and is compared again only if it crowds the disk before that.
    if (!file->crowds) file->standing = {.stays = true, .due = base::kNever};
    co_return;
  }
  // A leader that has crashed leaves a short tail of its own behind a long shared segment.
  const bool is_cut =
      verdict == kStays && is_stray && needless > 0 &&
      std::cmp_less(file->bytes - needless, replicas->node().config().log.disk_reserve_bytes / 2);
  if (verdict == kNeedless || is_cut || (verdict == kOnlyCopy && is_stray)) {
    const auto done = co_await give_up_aside(&loop, *file, &comparison, verdict);
    if (done) {
      replicas->node().storage().aside_files_changed();
      // Replicas wait on until the next listing, with which storage sees the free space.
      file->standing.due = loop.now() + 2 * kSweepPause;
      co_return;
    }
    LOG_WARN(loop.log(), "replication", "a file that is set aside stays for now: {error}",
             done.error().message);
  }
  if (crowded == file->crowds) put_off(file->standing, verdict != kUnknown, loop.now());
}

}  // namespace

BatchFate fate_of(const record::BatchHeader& own, const record::BatchHeader* theirs,
                  const HoleResponse& other) {
  const bool overlaps = theirs != nullptr && theirs->base_offset < own.next_offset();
  if (overlaps && *theirs == own) return BatchFate::kHeld;
  // Compaction and retention also remove the placeholders of lost records.
  if (!other.whole) return BatchFate::kLacking;
  if (own.next_offset() <= other.log_start) return BatchFate::kDeleted;
  const bool same_history = other.epoch_end.epoch == own.partition_leader_epoch &&
                            other.epoch_end.end_offset >= own.next_offset();
  const bool is_compacted = overlaps
                                ? !record::is_placeholder(*theirs) &&
                                      record::compare(own, *theirs) != record::Match::kDifferent
                                : own.base_offset < other.compacted_upto;
  if (!same_history || !is_compacted) return BatchFate::kLacking;
  return overlaps ? BatchFate::kCompacted : BatchFate::kAbsent;
}

rt::Task<> sweep_aside_files(ReplicaManager* replicas, rt::StopToken token) {
  while (co_await rt::sleep_for(replicas->loop(), kSweepPause, token)) {
    const auto files = replicas->node().storage().aside_files();
    for (const auto& file : files) {
      if (token.stop_requested()) co_return;
      if (file->standing.due <= replicas->loop().now()) co_await sweep_file(replicas, file);
    }
  }
}

}  // namespace moldau::broker
