// Reads ahead of the fetches: at once from the cache, otherwise in a task, so that a slow disk or
// object store holds up no other partition.
#include <algorithm>
#include <utility>

#include "base/backoff.h"
#include "rt/sleep.h"
#include "rt/work.h"
#include "share_leader/share_partition.h"
#include "wire/known_phrases.h"

namespace moldau::broker::share_leader {
namespace {

constexpr std::size_t kReadAheadBytesMin = std::size_t{16} << 10;
constexpr base::Duration kFailedReadPause = std::chrono::milliseconds(100);
constexpr base::Duration kDownloadPauseMin = std::chrono::milliseconds(1);
constexpr base::Duration kDownloadPauseMax = std::chrono::milliseconds(25);
// Reads that bring no record, after which one call of prepare() leaves the loop to others.
constexpr int kReadsInARowMax = 4;

// The Java client ends with an exception at most other codes.
Problem problem_of_read(wire::ErrorCode error) {
  using enum wire::ErrorCode;
  if (error == kOffsetOutOfRange) return {};  // The log's start has moved, and look() follows it.
  if (error == kCorruptMessage || error == kOffsetNotAvailable) return {error};
  if (error == kUnknownServerError) {
    return {error,
            "the leader cannot read the next records. If the topic is tiered, the store may lack "
            "them: see `" +
                std::string(wire::kTierCheckCommand) + "`"};
  }
  const bool moved = error == kNotLeaderOrFollower || error == kFencedLeaderEpoch ||
                     error == kUnknownLeaderEpoch || error == kLeaderNotAvailable;
  return {moved ? kNotLeaderOrFollower : kKafkaStorageError};
}

}  // namespace

Outlook SharePartition::prepare(std::int64_t records, bool& may_read) {
  used_at_ = now();
  Partition* partition = look();
  if (phase_ == Phase::kUnloaded) {
    if (now() < may_load_at_) return {.problem = problem_};
    phase_ = Phase::kLoading;
    work_.notify_all();
  }
  if (phase_ != Phase::kServing) return {.busy = true};
  if (read_problem_) return {.problem = std::exchange(read_problem_, {})};
  const base::Offset end = partition->readable_end(settings_->own.read_committed);
  for (int reads = 0;; ++reads) {
    const std::optional<base::Offset> from = deliveries_->next_offset();
    if (!from || *from >= end || barren_ == share::Offsets{*from, end}) return {};
    const bool unknown = from == deliveries_->unknown_offset();
    if ((unknown && learning_) || sifting_) return {.busy = true};
    if (!ahead_.stretch().offsets.contains(*from) &&
        !read_now(*partition, read_terms(*from, records), reads < kReadsInARowMax, may_read)) {
      return {.busy = reading_};
    }
    if (unknown) return learn_soon(*from);
    if (sifts()) return {.busy = true};
    const std::uint64_t version = deliveries_->version();
    if (!deliveries_->pass_removed(removed_)) removed_ = {};
    static_cast<void>(deliveries_->acquire(ahead_.stretch(), {}));
    if (deliveries_->version() == version) {
      const std::int64_t offsets = std::min<std::int64_t>(end - *from, INT32_MAX);
      return {.bytes = static_cast<std::size_t>(offsets) * bytes_per_offset_};
    }
    work_.notify_all();
  }
}

ReadTerms SharePartition::read_terms(base::Offset from, std::int64_t records) const {
  // Records that come again lie scattered. The new ones are soon asked for by other members.
  const bool is_new =
      is_scheduled() ? from == deliveries_->unknown_offset() : from >= deliveries_->end();
  if (is_new) records = std::max(records, settings_->rules.locks_max);
  const std::size_t wanted = static_cast<std::size_t>(records) * bytes_per_offset_;
  const std::size_t most = std::min(kReadAheadBytesMax, hold_.budget().fetch_bytes_max());
  const bool committed = settings_->own.read_committed;
  return {.position = {.fetch_offset = from,
                       .current_leader_epoch = base::kNoLeaderEpoch,
                       .isolation = committed ? replica::Isolation::kCommitted
                                              : replica::Isolation::kHighWatermark},
          .bytes_max = std::clamp(wanted, kReadAheadBytesMin, most),
          .at_least_one_batch = true,
          .first_bytes_max = AnswerBudget::kBatchBytesUsual};
}

bool SharePartition::read_now(Partition& partition, const ReadTerms& terms, bool on_loop,
                              bool& may_read) {
  if (reading_) return false;
  const AnswerBudget& budget = hold_.budget();
  if (!may_read && !budget.is_ample()) return false;
  may_read = false;
  drop_read();
  if (on_loop && budget.has_room()) {
    std::optional<ReadOutcome> outcome = partition.try_read(terms);
    if (outcome && outcome->withheld_bytes == 0 && !keep_read(terms, std::move(*outcome))) {
      return ahead_.stretch().offsets.size() > 0;
    }
  }
  reading_ = true;
  static_cast<void>(hold_.try_batch(terms.bytes_max));
  shares_->scope().spawn(read_later(shared_from_this(), terms, load_));
  return false;
}

std::optional<Problem> SharePartition::keep_read(const ReadTerms& terms, ReadOutcome outcome) {
  if (outcome.error != wire::ErrorCode::kNone) return problem_of_read(outcome.error);
  const share::Offsets read{terms.position.fetch_offset,
                            std::min(outcome.next_offset, outcome.decision.upto)};
  if (read.size() <= 0) {
    barren_ = {read.first, outcome.decision.upto};
    return std::nullopt;
  }
  std::span<const logstate::AbortedTxn> aborted;
  if (outcome.aborted) aborted = *outcome.aborted;
  std::optional<ReadAhead> ahead =
      ReadAhead::of(read, std::move(outcome.records), aborted, awaits_records());
  if (!ahead) {
    shares_->log().write(base::LogLevel::kError,
                         "cannot deliver {}: a batch from offset {} on is malformed",
                         {name(), read.first.value()});
    return Problem{wire::ErrorCode::kCorruptMessage};
  }
  ahead_ = std::move(*ahead);
  sifted_ = deliveries_ == nullptr || read.first >= deliveries_->seen_end();
  ahead_used_at_ = now();
  hold_.set(ahead_.size());
  bytes_per_offset_ = ahead_.size() / static_cast<std::size_t>(read.size()) + 1;
  if (next_look() < sleeps_until_) work_.notify_all();
  return std::nullopt;
}

void SharePartition::drop_read() {
  ahead_ = {};
  removed_ = {};
  if (reading_) return;
  hold_.set(0);
  reader_.pass = {};
}

rt::Task<ReadOutcome> SharePartition::read_with_memory(ReadTerms terms, AnswerBudget::Hold* hold,
                                                       Recipient* recipient, rt::Semaphore* turn) {
  AnswerBudget& budget = shares_->shard().answer_budget();
  const rt::StopToken token = shares_->scope().token();
  // Memory that waited for a slow object store would be missing for the fetches of other
  // partitions.
  terms.waits_for_tier = false;
  base::Backoff download(kDownloadPauseMin, kDownloadPauseMax);
  std::size_t bytes = terms.bytes_max;
  // Behind slow consumers it first tries the reserve. A larger batch is then withheld.
  if (hold->bytes() == 0 && !budget.has_room()) {
    bytes = budget.small_fetch_bytes();
    terms.bytes_max = std::min(terms.bytes_max, bytes);
    terms.first_bytes_max = bytes;
  }
  for (;;) {
    const bool has_memory =
        hold->bytes() > 0 || co_await budget.wait_for_batch(hold, bytes, token, recipient);
    Partition* partition = has_memory ? led_partition() : nullptr;
    if (partition == nullptr) co_return ReadOutcome{.error = wire::ErrorCode::kNotLeaderOrFollower};
    ReadOutcome outcome = co_await partition->read(terms);
    if (outcome.withheld_bytes == 0 && !outcome.awaits_tier) co_return outcome;
    hold->set(0);
    if (recipient != nullptr) recipient->pass = {};
    if (outcome.awaits_tier) {
      if (turn != nullptr) turn->release(1);
      const bool slept = co_await rt::sleep_for(shares_->loop(), download.next(), token);
      if (turn != nullptr) co_await turn->acquire(1);
      if (slept) continue;
      co_return ReadOutcome{.error = wire::ErrorCode::kNotLeaderOrFollower};
    }
    terms.bytes_max = 0;
    terms.first_bytes_max = bytes = outcome.withheld_bytes;
  }
}

rt::Task<> SharePartition::read_later(std::shared_ptr<SharePartition> self, ReadTerms terms,
                                      std::uint64_t load) {
  ReadOutcome outcome = co_await self->read_with_memory(terms, &self->hold_, &self->reader_);
  self->hold_.set(0);
  const bool committed = terms.position.isolation == replica::Isolation::kCommitted;
  if (load == self->load_ && committed == self->settings_->own.read_committed) {
    if (std::optional<Problem> problem = self->keep_read(terms, std::move(outcome))) {
      co_await self->pause_after(std::move(*problem));
    }
  }
  self->reading_ = false;
  if (self->ahead_.size() == 0) self->drop_read();
  self->wake_waiters();
}

rt::Task<> SharePartition::pause_after(Problem problem) {
  read_problem_ = std::move(problem);
  wake_waiters();
  co_await rt::sleep_for(shares_->loop(), kFailedReadPause, shares_->scope().token());
  read_problem_ = {};
}

// It learns half a window more than it needs, or each finished record would cost an unpacking.
Outlook SharePartition::learn_soon(base::Offset from) {
  const share::Schedule& schedule = deliveries_->schedule();
  const auto most = static_cast<std::size_t>(settings_->rules.locks_max * 3 / 2);
  const auto read = static_cast<std::size_t>(ahead_.stretch().offsets.end - from);
  const std::size_t wanted = std::max(std::min(schedule.size() + read, most), schedule.size() + 1);
  if (wanted > charge_.records() && !charge_.set(wanted)) {
    shares_->node().loaded_reserve.note_refusal(now());
    shares_->log().write(base::LogLevel::kWarn,
                         "{} looks only {} records ahead for order and delay, because the memory "
                         "for groups is short; add brokers, cores or memory",
                         {name(), static_cast<std::int64_t>(charge_.records())});
  }
  const std::size_t room = std::min(wanted, charge_.records()) - schedule.size();
  if (room == 0) return {};
  learning_ = true;
  ahead_used_at_ = now();
  shares_->scope().spawn(
      learn_later(shared_from_this(), ahead_, {from, room, shares_->secret()}, view_));
  return {.busy = true};
}

rt::Task<> SharePartition::learn_later(std::shared_ptr<SharePartition> self, ReadAhead read,
                                       OutlineTerms terms, std::uint64_t view) {
  LoopShares& shares = *self->shares_;
  const std::optional<share::Outline> outline =
      co_await rt::run_work(shares.loop(), [&] { return outline_records(read, terms); });
  read = {};
  if (self->look() != nullptr && view == self->view_) {
    if (outline) {
      self->deliveries_->learn(*outline);
      self->changed();
    } else {
      shares.log().write(base::LogLevel::kError,
                         "cannot deliver {}: order and delay need the records of the batch at "
                         "offset {}, which cannot be read; pass it with moldau group reset",
                         {self->name(), terms.from.value()});
      self->drop_read();
      co_await self->pause_after({wire::ErrorCode::kCorruptMessage});
    }
  }
  self->learning_ = false;
  self->wake_waiters();
}

// librdkafka acknowledges no gap of a response without a record. Such an offset would hold up its
// key for all locks and back-offs that the delivery limit allows.
bool SharePartition::sifts() {
  if (!settings_->rules.lets_records_wait() || std::exchange(sifted_, true)) return false;
  if (std::ranges::none_of(ahead_.stretch().batches, &share::LogBatch::sparse)) return false;
  sifting_ = true;
  ahead_used_at_ = now();
  shares_->scope().spawn(
      sift_later(shared_from_this(), ahead_, deliveries_->seen_unfinished(), view_));
  return true;
}

rt::Task<> SharePartition::sift_later(std::shared_ptr<SharePartition> self, ReadAhead read,
                                      std::vector<share::Offsets> unfinished, std::uint64_t view) {
  std::vector<share::Offsets> removed =
      co_await rt::run_work(self->shares_->loop(), [&] { return removed_among(read, unfinished); });
  if (self->look() != nullptr && view == self->view_) {
    if (self->deliveries_->pass_removed(removed)) self->removed_ = std::move(removed);
    self->changed();
  }
  self->sifting_ = false;
  self->ahead_used_at_ = self->now();
  self->work_.notify_all();
  self->wake_waiters();
}

}  // namespace moldau::broker::share_leader
