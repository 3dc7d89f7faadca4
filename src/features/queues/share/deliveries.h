// Deliveries is what a partition's leader knows of the records that one share group is working on:
// their states, delivery counts and locks, as ranges of offsets. Each change takes effect at once
// and raises version(). Nothing is rolled back: the owner stores unstored() until that succeeds.
// docs/internals/share-delivery.md says why that is safe. Pure. Source: KIP-932, KIP-1191,
// KIP-1206, KIP-1222, SharePartition.java (4.4).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "share/acknowledgements.h"
#include "share/rules.h"
#include "share/schedule.h"
#include "share/stored_state.h"
#include "wire/error_code.h"

namespace moldau::share {

// The ranges of offsets that a share partition may have in its stored state. From there on it
// delivers only among its first `locks_max` unfinished records, which adds at most twice as many
// ranges. Each release's coordinator takes 40,000.
inline constexpr std::size_t kStoredRangesMax = 20'000;

// Each request has its own.
struct Holder {
  std::string member;
  std::uint64_t session = 0;
};

struct LogBatch {
  Offsets offsets;
  std::size_t bytes = 0;
  bool deliverable = true;  // false for an empty or aborted batch
  bool awaited = false;     // it stands for lost records that another replica may have
  bool marker = false;      // of a transaction
  bool sparse = false;      // some of its offsets may have no record
};

// A part of the log without omissions: where it has no batch, there is no record.
struct Stretch {
  Offsets offsets;
  std::span<const LogBatch> batches;
  std::span<const Offsets> removed{};  // in sparse batches, without a record; ascending
};

struct AcquireTerms {
  std::shared_ptr<const Holder> holder;
  std::int64_t records_max = 0;
  std::int64_t batch_size = 0;  // a new range begins at the first batch after so many offsets
  bool strict = false;          // record_limit; otherwise a batch is acquired to its end
  std::size_t bytes_max = 0;
  bool first_may_exceed = false;  // bytes_max does not keep the first batch out
  bool has_records = false;       // of this partition, for the same response
  bool has_others = false;        // of any partition
  base::Offset from{0};           // the batches of that response end here, and must ascend
};

struct Acquired {
  Offsets offsets;
  std::int16_t count = 0;

  friend bool operator==(const Acquired&, const Acquired&) = default;
};

// Joins it to the last range if it continues that, and that has less than the batch size.
void append_range(std::vector<Acquired>& ranges, const Acquired& next, const AcquireTerms& terms);

struct Acquisition {
  std::vector<Acquired> ranges;
  std::vector<std::size_t> batches;  // their places in the stretch
  std::int64_t records = 0;
  std::int64_t carried = 0;  // the offsets of its batches, acquired or not
  std::size_t bytes = 0;
  bool complete = false;  // a further stretch must not be added to it
  bool alone = false;     // a record's last delivery: the response must get no other record
  base::Offset upto{0};   // where its last batch ends
};

struct Refusal {
  wire::ErrorCode error = wire::ErrorCode::kNone;
  std::string_view message;
};

struct DeadLetters {
  Offsets offsets;
  std::int16_t count = 0;
  bool rejected = false;  // otherwise they have reached the delivery limit
};

// In offsets, since the last take_tally().
struct Tally {
  std::int64_t expired = 0;
  std::int64_t at_limit = 0;
  std::int64_t deleted = 0;  // unfinished when the log's start passed them
  Offsets deleted_among{};
};

class Deliveries {
 public:
  // The batches may have gaps, overlap and reach below the start offset. No back-off is stored, so
  // each begins again at `now`.
  Deliveries(const Stored& stored, const Rules& rules, base::Instant now);
  // Right after the load. Under an order, the records that members held at an earlier leader stay
  // locked for one lock duration. The state names no holder, so any member may acknowledge them.
  // If none does, the delivery does not count: its response may never have been sent.
  void inherit_locks(const Stored& stored, base::Instant now);
  // A back-off that runs gets its new length.
  void set_rules(const Rules& rules);

  [[nodiscard]] base::Offset start() const { return start_; }
  // No offset from here on has been delivered.
  [[nodiscard]] base::Offset end() const { return ranges_.empty() ? start_ : ranges_.back().end; }
  // Where the next acquisition begins, or else unknown_offset(). With order or delay it prefers a
  // record from `from` on. Nothing while the locks are used up, or all before horizon() wait.
  [[nodiscard]] std::optional<base::Offset> next_offset(base::Offset from = base::Offset(0)) const;
  // With order or delay: where the last record ends that may be acquired now.
  [[nodiscard]] base::Offset ready_end() const {
    return plan_.ready.empty() ? start_ : plan_.ready.back().offsets.end;
  }
  // Nothing is acquired from this offset on, because the ranges are too many.
  [[nodiscard]] std::optional<base::Offset> horizon() const { return horizon_; }
  [[nodiscard]] std::size_t stored_ranges() const { return stored_ranges_; }
  // While that holds, there is a horizon also below kStoredRangesMax. True when it has changed.
  bool set_short_of_memory(bool is_short);
  [[nodiscard]] bool is_short_of_memory() const { return short_of_memory_; }
  [[nodiscard]] std::int64_t locked() const { return locked_; }
  [[nodiscard]] std::int64_t archiving() const { return archiving_; }
  [[nodiscard]] base::Instant wake_at() const { return wake_at_; }
  [[nodiscard]] Waiting waiting() const;
  // When the latest lock of the member has begun. Nothing if it holds no record.
  [[nodiscard]] std::optional<base::Instant> locked_at(std::string_view member) const;
  // Whether an available record would get a back-off from the next load.
  [[nodiscard]] bool has_retries() const { return has_retries_; }

  // With order or delay, no record from this offset on is acquired before learn() has had it.
  [[nodiscard]] std::optional<base::Offset> unknown_offset() const { return plan_.unknown; }
  // It ignores an outline that lacks unknown_offset(), and what does not fit into so many runs.
  void learn(const Outline& outline, std::size_t runs_max = kScheduledRunsMax);
  // The log will show other records than those that were learned.
  void forget_outlines();
  [[nodiscard]] const Schedule& schedule() const { return schedule_; }
  // The cluster's time, for the delay. It may go back. True when a record has become due.
  bool set_time(base::Timestamp time);
  [[nodiscard]] std::optional<base::Timestamp> next_due() const { return plan_.next_due; }
  // The version that has to be stored before the records leave that are reserved now. Otherwise a
  // crash could bring back an earlier record of their key.
  [[nodiscard]] std::optional<std::uint64_t> fence() const;

  // Acquires from next_offset() on, if the stretch has that, and archives the offsets without a
  // record on its way. With records_max = 0 it does only that. The records are only reserved: the
  // caller must end that with deliver() or give_back(), and until then no lock expires.
  [[nodiscard]] Acquisition acquire(const Stretch& stretch, const AcquireTerms& terms);
  // The response is sent now: the deliveries count, and the locks begin. False, with no change,
  // when the holder has lost a reservation. The response must then leave these records out.
  [[nodiscard]] bool deliver(const Holder& holder, std::span<const Acquired> ranges,
                             base::Instant now);
  // The response with the holder's reserved records is not sent, so the delivery does not count.
  void give_back(const Holder& holder);
  // All or nothing. Unless it only renews, it is confirmed when version() is stored.
  [[nodiscard]] std::expected<void, Refusal> acknowledge(std::string_view member,
                                                         std::span<const Acknowledgement> runs,
                                                         base::Instant now);
  // What is only reserved for the session is given back.
  void release(std::uint64_t session, base::Instant now);
  // Ends locks and back-offs. True when it may have ended any.
  bool expire(base::Instant now);
  void pass_log_start(base::Offset log_start);
  // The log lacks these records, and another replica may have them. They stay unfinished, also in
  // the stored state, and hold up no others: no acquisition and no dead letter asks for them. Their
  // locks end, and those deliveries do not count.
  void await(Offsets offsets);
  // The log now has all that it will get from this offset on. True when some of that was awaited.
  bool stop_awaiting(base::Offset from);

  // The first ones whose state "archiving" is stored, of at most so many offsets.
  [[nodiscard]] std::vector<DeadLetters> dead_letters(std::int64_t offsets_max) const;
  // All letters of these have been written, or nobody wants them.
  void archive(std::span<const DeadLetters> letters);

  [[nodiscard]] std::uint64_t version() const { return version_; }
  [[nodiscard]] std::uint64_t stored_version() const { return stored_version_; }
  // Asks for a write although nothing may have changed.
  void touch() { ++version_; }
  // What brings the stored state to version().
  [[nodiscard]] Stored unstored() const;
  void stored(std::uint64_t version);
  // True when that state has finished a record that is unfinished here: another leader wrote it.
  [[nodiscard]] bool is_behind(const Stored& stored) const;

  [[nodiscard]] Tally take_tally();

 private:
  struct Range {
    base::Offset first;
    base::Offset end;
    State state = State::kAvailable;
    std::int16_t count = 0;
    bool rejected = false;
    bool awaited = false;
    std::uint64_t version = 0;  // of its last change that has to be stored
    std::shared_ptr<const Holder> holder = nullptr;
    base::Instant deadline = base::kNever;  // of its lock, or of its back-off

    [[nodiscard]] std::int64_t size() const { return end - first; }
    [[nodiscard]] bool has_no_record() const { return state == State::kArchived && count == 0; }
    [[nodiscard]] bool is_untouched() const {
      return state == State::kAvailable && count == 0 && !awaited;
    }
    [[nodiscard]] bool backs_off() const {
      return state == State::kAvailable && deadline != base::kNever;
    }
    [[nodiscard]] bool is_reserved() const {
      return state == State::kAcquired && deadline == base::kNever;
    }
    [[nodiscard]] bool is_reserved_for(const Holder& one) const {
      return is_reserved() && holder.get() == &one;
    }
    [[nodiscard]] bool continues(const Range& before) const;
    void give_back();
  };
  class Picker;

  // Calls change(part, item) for each part of a range within an item's offsets. They are in order.
  template <class Item, class Change>
  void change_ranges(std::span<const Item> items, Change change);
  [[nodiscard]] std::expected<void, Refusal> check(std::string_view member,
                                                   std::span<const Acknowledgement> runs) const;
  void settle(Range& range, State state);
  void unlock(Range& range, base::Instant now);
  void begin_backoff(Range& range, base::Instant now) const;
  // After each change.
  void tidy();
  // Moves the start offset, joins equal ranges, and counts.
  void join_ranges();
  void count(const Range& range);
  void find_horizon();
  // As change_ranges(), but it leaves tidy() to the caller.
  template <class Item, class Change>
  void split_ranges(std::span<const Item> items, Change change);
  void fold();
  // Puts back the folded ranges that overlap or touch an item's offsets.
  template <class Item>
  void unfold(std::span<const Item> items);
  void clear_schedule();
  [[nodiscard]] std::vector<Unfinished> unfinished_among(Offsets offsets) const;
  void make_plan();

  Rules rules_;
  base::Offset start_;
  base::Offset log_start_{0};
  std::vector<Range> ranges_;  // from start_ on, without gaps
  // Finished and stored ranges far behind a record that waits, by their end. ranges_ shows each as
  // an inner part of an untouched range, so that no pass pays for it. No plan offers its offsets,
  // since the schedule knows that they have no unfinished record.
  std::map<base::Offset, StoredRange> folded_;
  std::int64_t folded_offsets_ = 0;
  std::uint64_t version_ = 0;
  std::uint64_t stored_version_ = 0;
  Tally tally_;
  Schedule schedule_;  // empty without order and delay
  base::Timestamp time_{0};
  base::Instant now_;  // of the last expire() or deliver()
  bool short_of_memory_ = false;
  bool has_too_many_ranges_ = false;
  // These follow from the ranges.
  Plan plan_;
  std::optional<base::Offset> first_available_;
  std::optional<base::Offset> horizon_;
  std::size_t stored_ranges_ = 0;
  std::int64_t locked_ = 0;
  std::int64_t archiving_ = 0;
  std::int64_t backing_off_ = 0;
  bool has_retries_ = false;
  base::Offset awaited_upto_{0};
  base::Instant wake_at_ = base::kNever;
};

}  // namespace moldau::share
