// Reads ahead of the fetches: at once from the cache, otherwise in a task, so that a slow disk or
// object store holds up no other partition.
#include <algorithm>
#include <array>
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
// Of one read for the schedule. It grows to this with the number of records that wait.
constexpr std::int64_t kOutlineRecordsMax = 1 << 16;
// A schedule learns when it has room for a sixteenth more, or for so many runs. Otherwise each
// finished record would cost a read.
constexpr std::size_t kLearnedRunsMin = 1 << 14;
// Ready records that lie so many times the limit of locks apart do not advance together.
constexpr std::int64_t kFarWindows = 8;
// Ready records just beyond the last read get a read of their own at most so often.
constexpr base::Duration kSweepPause = std::chrono::milliseconds(100);
// A stored range and the gap before it, in the memory of runs.
constexpr std::size_t kRunsOfRange = 3;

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

// Records that come again or become due lie scattered. New ones are soon asked for by other
// members, and so are the next ones of a key.
std::int64_t records_to_read(const share::Deliveries& deliveries, const share::Rules& rules,
                             base::Offset from, std::int64_t asked) {
  if (rules.ordered) return std::max(asked, 4 * rules.locks_max);
  return from >= deliveries.end() && !rules.delay ? std::max(asked, rules.locks_max) : asked;
}

}  // namespace

Outlook SharePartition::prepare(std::int64_t records, bool& may_read, base::Offset after) {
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
  if (deliveries_->horizon().value_or(end) < end) {
    if (deliveries_->is_short_of_memory()) {
      note_short_memory();
    } else {
      note_waiting_limit("unfinished and finished records alternate in too many ranges");
    }
  }
  for (int reads = 0;; ++reads) {
    const std::optional<base::Offset> from = choose_offset(after, end);
    if (!from || *from >= end || barren_ == share::Offsets{*from, end}) return {};
    if (from == deliveries_->unknown_offset()) return {.busy = learning_};
    if (sifting_) return {.busy = true};
    const std::int64_t wanted = records_to_read(*deliveries_, settings_->rules, *from, records);
    if (!ahead_.stretch().offsets.contains(*from) &&
        !read_now(*partition, read_terms(*from, wanted),
                  reads<kReadsInARowMax, after> base::Offset(0), may_read)) {
      return {.busy = reading_};
    }
    if (sifts()) return {.busy = true};
    const std::uint64_t version = deliveries_->version();
    static_cast<void>(deliveries_->acquire(stretch(), {}));
    if (deliveries_->version() == version) {
      const std::int64_t offsets = std::min<std::int64_t>(end - *from, INT32_MAX);
      return {.bytes = static_cast<std::size_t>(offsets) * bytes_per_offset_};
    }
    work_.notify_all();
  }
}

// A response's batches ascend, so it is fullest when it begins at the lowest record. It begins
// higher to use a read that no fetch has used, and while the lowest record is far below.
std::optional<base::Offset> SharePartition::choose_offset(base::Offset after, base::Offset end) {
  const std::optional<base::Offset> lowest = deliveries_->next_offset();
  if (!lowest || !is_scheduled()) return lowest;
  const std::optional<base::Offset> unknown = deliveries_->unknown_offset();
  if (lowest != unknown) {
    const base::Offset from = std::max(cursor_, after);
    const base::Offset next = deliveries_->next_offset(from).value_or(*lowest);
    const bool sweeps = after > base::Offset(0) || read_unused_ || reading_ ||
                        cursor_ - *lowest > kFarWindows * settings_->rules.locks_max;
    if (sweeps && next >= from && (next < sweep_end_ || ahead_.stretch().offsets.contains(next))) {
      return next;
    }
    cursor_ = std::min(cursor_, *lowest);
    sweep_end_ = deliveries_->ready_end();
  }
  if (unknown && *unknown < end) learn_soon({*unknown, end});
  return lowest;
}

share::Stretch SharePartition::stretch() const {
  share::Stretch read = ahead_.stretch();
  read.removed = removed_;
  return read;
}

ReadTerms SharePartition::read_terms(base::Offset from, std::int64_t records) const {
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

// The next round needs the successors of the records that were just acquired. A read that began
// at `next` would lack most of them, and split each round into two small responses.
std::optional<base::Offset> SharePartition::read_for_next_round(base::Offset next) {
  const share::Offsets read = ahead_.stretch().offsets;
  if (!settings_->rules.ordered || !read.contains(acquired_from_) ||
      next - acquired_from_ > kFarWindows * settings_->rules.locks_max) {
    return next;
  }
  if (now() >= next_sweep_) {
    next_sweep_ = now() + kSweepPause;
    return next;
  }
  if (acquired_from_ - read.first <= read.size() / 8) return std::nullopt;
  return acquired_from_;
}

bool SharePartition::read_now(Partition& partition, ReadTerms terms, bool on_loop, bool continues,
                              bool& may_read) {
  if (reading_) return false;
  const AnswerBudget& budget = hold_.budget();
  if (!may_read && !budget.is_ample()) return false;
  may_read = false;
  if (!continues) drop_read();
  if (on_loop && budget.has_room()) {
    std::optional<ReadOutcome> outcome = partition.try_read(terms);
    if (outcome && outcome->withheld_bytes == 0) {
      drop_read();
      if (!keep_read(terms, std::move(*outcome))) return ahead_.stretch().offsets.size() > 0;
    }
  }
  if (continues) {
    const std::optional<base::Offset> from = read_for_next_round(terms.position.fetch_offset);
    if (!from) return false;
    terms.position.fetch_offset = *from;
    drop_read();
  }
  reading_ = true;
  static_cast<void>(hold_.try_batch(terms.bytes_max));
  shares_->scope().spawn(read_later(shared_from_this(), terms, load_));
  return false;
}

std::expected<ReadAhead, Problem> SharePartition::parse_read(const ReadTerms& terms,
                                                             ReadOutcome outcome) {
  if (outcome.error != wire::ErrorCode::kNone)
    return std::unexpected(problem_of_read(outcome.error));
  const share::Offsets read{terms.position.fetch_offset,
                            std::min(outcome.next_offset, outcome.decision.upto)};
  if (read.size() <= 0) {
    barren_ = {read.first, outcome.decision.upto};
    return ReadAhead();
  }
  std::span<const logstate::AbortedTxn> aborted;
  if (outcome.aborted) aborted = *outcome.aborted;
  std::optional<ReadAhead> ahead =
      ReadAhead::of(read, std::move(outcome.records), aborted, awaits_records());
  if (!ahead) {
    shares_->log().write(base::LogLevel::kError,
                         "cannot deliver {}: a batch from offset {} on is malformed",
                         {name(), read.first.value()});
    return std::unexpected(Problem{wire::ErrorCode::kCorruptMessage});
  }
  bytes_per_offset_ = ahead->size() / static_cast<std::size_t>(read.size()) + 1;
  return std::move(*ahead);
}

std::optional<Problem> SharePartition::keep_read(const ReadTerms& terms, ReadOutcome outcome) {
  std::expected<ReadAhead, Problem> read = parse_read(terms, std::move(outcome));
  if (!read) return std::move(read.error());
  if (read->stretch().offsets.size() > 0) set_read(std::move(*read));
  return std::nullopt;
}

void SharePartition::set_read(ReadAhead read) {
  ahead_ = std::move(read);
  cursor_ = ahead_.stretch().offsets.first;
  sifted_ = false;
  read_unused_ = true;
  ahead_used_at_ = now();
  hold_.set(ahead_.size());
  if (next_look() < sleeps_until_) work_.notify_all();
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

std::size_t SharePartition::runs_needed(std::size_t scheduled) const {
  const std::size_t ranges = deliveries_->stored_ranges();
  const auto usual = static_cast<std::size_t>(2 * settings_->rules.locks_max);
  return scheduled + (kRunsOfRange * (ranges - std::min(ranges, usual)));
}

bool SharePartition::reserve_runs(std::size_t runs) {
  using enum ScheduleCharge::Purpose;
  const std::size_t size = deliveries_->schedule().size() + runs;
  if (size <= kScheduledRunsFree) return true;
  const bool waits = size > static_cast<std::size_t>(settings_->rules.locks_max * 3 / 2);
  const std::size_t needed = runs_needed(size);
  return needed <= charge_.runs() || charge_.set(needed, waits ? kWaiting : kWork);
}

void SharePartition::follow_memory() {
  if (deliveries_ == nullptr) return;
  const bool fits = charge_.set(runs_needed(deliveries_->schedule().size()));
  if (deliveries_->set_short_of_memory(!fits)) changed();
  if (now() >= at_limit_until_) end_waiting_limit();
}

void SharePartition::note_waiting_limit(std::string_view cause) {
  at_limit_until_ = now() + kWaitingLimitNotice;
  if (!at_limit_as_.empty()) return;
  at_limit_as_ = name();
  shares_->report_waiting_limit(at_limit_as_, std::string(cause));
}

void SharePartition::note_short_memory() {
  shares_->node().loaded_reserve.note_refusal(now());
  note_waiting_limit("the memory for groups is short");
}

void SharePartition::end_waiting_limit() {
  if (!at_limit_as_.empty()) shares_->report_waiting_limit(std::exchange(at_limit_as_, {}), "");
}

// It asks for the memory first: a read that nothing can be learned from would come with each fetch.
void SharePartition::learn_soon(share::Offsets unknown) {
  if (learning_ || barren_ == unknown) return;
  const std::size_t size = deliveries_->schedule().size();
  const std::size_t runs = std::min((size / 16) + 1, kLearnedRunsMin);
  if (size + runs > share::kScheduledRunsMax) {
    return note_waiting_limit("too many records wait for their key or their time");
  }
  if (!reserve_runs(runs)) return note_short_memory();
  const share::Waiting waiting = deliveries_->waiting();
  const std::int64_t records = std::max(settings_->rules.locks_max, waiting.delay + waiting.key);
  learning_ = true;
  shares_->scope().spawn(learn_later(
      shared_from_this(),
      read_terms(unknown.first, std::min({records, unknown.size(), kOutlineRecordsMax})), view_));
}

rt::Task<> SharePartition::learn_later(std::shared_ptr<SharePartition> self, ReadTerms terms,
                                       std::uint64_t view) {
  LoopShares& shares = *self->shares_;
  // A queue that keeps up reads little, and must not wait behind those that load a backlog.
  rt::Semaphore* turn =
      terms.bytes_max > AnswerBudget::kSmallRecordBytes ? &shares.outline_reads() : nullptr;
  if (turn == nullptr || co_await turn->acquire(1, shares.scope().token())) {
    std::optional<Problem> problem = co_await self->learn(terms, view, turn);
    if (turn != nullptr) turn->release(1);
    if (problem) co_await self->pause_after(std::move(*problem));
  }
  self->learning_ = false;
  self->wake_waiters();
}

rt::Task<std::optional<Problem>> SharePartition::learn(ReadTerms terms, std::uint64_t view,
                                                       rt::Semaphore* turn) {
  if (view != view_) co_return std::nullopt;
  const base::Offset from = terms.position.fetch_offset;
  Recipient reader{.pace = Recipient::Pace::kPrompt};
  AnswerBudget::Hold hold(shares_->shard().answer_budget());
  const bool is_new = !ahead_.stretch().offsets.contains(from);
  std::expected<ReadAhead, Problem> read = is_new ? ReadAhead() : ahead_;
  if (is_new) {
    terms.bytes_max = std::min(terms.bytes_max, hold.budget().fetch_bytes_max());
    static_cast<void>(hold.try_batch(terms.bytes_max));
    ReadOutcome outcome = co_await read_with_memory(terms, &hold, &reader, turn);
    if (view != view_) co_return std::nullopt;
    read = parse_read(terms, std::move(outcome));
    if (!read) co_return std::move(read.error());
    if (read->stretch().offsets.size() == 0) co_return std::nullopt;
    hold.set(read->size());
  }
  const OutlineTerms wanted{from, kOutlineRecordsMax, shares_->secret()};
  const std::optional<share::Outline> outline =
      co_await rt::run_work(shares_->loop(), [&] { return outline_records(*read, wanted); });
  if (look() == nullptr || view != view_) co_return std::nullopt;
  if (!outline) {
    shares_->log().write(base::LogLevel::kError,
                         "cannot deliver {}: order and delay need the records of the batch at "
                         "offset {}, which cannot be read; pass it with moldau group reset",
                         {name(), from.value()});
    if (!is_new) drop_read();
    co_return Problem{wire::ErrorCode::kCorruptMessage};
  }
  std::size_t runs = outline->records.size();
  while (runs > 0 && !reserve_runs(runs)) runs /= 2;
  const std::size_t charged = charge_.runs() - std::min(charge_.runs(), runs_needed(0));
  deliveries_->learn(*outline, std::clamp(charged, kScheduledRunsFree, share::kScheduledRunsMax));
  // The read stays only if the next delivery comes from it.
  const std::optional<base::Offset> next = deliveries_->next_offset();
  if (is_new && !reading_ && !sifting_ && next && next != deliveries_->unknown_offset() &&
      read->stretch().offsets.contains(*next)) {
    drop_read();
    set_read(std::move(*read));
    sifted_ = true;
  }
  changed();
  co_return std::nullopt;
}

// librdkafka acknowledges no gap of a response without a record. Such an offset would come again
// until its delivery limit, and hold up its key meanwhile.
bool SharePartition::sifts() {
  if (std::exchange(sifted_, true)) return false;
  if (std::ranges::none_of(ahead_.stretch().batches, &share::LogBatch::sparse)) return false;
  sifting_ = true;
  ahead_used_at_ = now();
  shares_->scope().spawn(sift_later(shared_from_this(), ahead_, view_));
  return true;
}

rt::Task<> SharePartition::sift_later(std::shared_ptr<SharePartition> self, ReadAhead read,
                                      std::uint64_t view) {
  const std::array offsets{read.stretch().offsets};
  std::vector<share::Offsets> removed =
      co_await rt::run_work(self->shares_->loop(), [&] { return removed_among(read, offsets); });
  if (view == self->view_) self->removed_ = std::move(removed);
  self->sifting_ = false;
  self->ahead_used_at_ = self->now();
  self->work_.notify_all();
  self->wake_waiters();
}

}  // namespace moldau::broker::share_leader
