// Deliveries is what a partition's leader knows of the records that one share group is working on:
// their states, delivery counts and locks, as ranges of offsets. Each change takes effect at once
// and raises version(). Nothing is rolled back: the owner stores unstored() until that succeeds.
// docs/internals/share-delivery.md says why that is safe. Pure. Source: KIP-932, KIP-1191,
// KIP-1206, KIP-1222, SharePartition.java (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "share/acknowledgements.h"
#include "share/stored_state.h"
#include "wire/error_code.h"

namespace moldau::share {

// Finished ranges behind a dead letter that waits. So many take no locks, and the queue goes on.
// Behind awaited offsets they are joined, and do not reach this number.
inline constexpr std::size_t kRangesBehindLettersMax = 2000;

// Of the group. They may change at any time.
struct Rules {
  base::Duration lock_duration{0};
  std::int32_t delivery_count_limit = 0;
  std::int64_t locks_max = 0;
  bool renews = true;
  bool dead_letters = false;
};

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
};

// A part of the log without omissions: where it has no batch, there is no record.
struct Stretch {
  Offsets offsets;
  std::span<const LogBatch> batches;
};

struct AcquireTerms {
  std::shared_ptr<const Holder> holder;
  std::int64_t records_max = 0;
  std::int64_t batch_size = 0;  // a new range begins at the first batch after so many offsets
  bool strict = false;          // record_limit; otherwise a batch is acquired to its end
  std::size_t bytes_max = 0;
  bool first_may_exceed = false;  // bytes_max does not keep the first batch out
  bool has_records = false;       // of this partition, for the same response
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
  std::size_t bytes = 0;
  bool complete = false;  // a further stretch must not be added to it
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
};

class Deliveries {
 public:
  // The batches may have gaps, overlap and reach below the start offset.
  Deliveries(const Stored& stored, const Rules& rules);
  void set_rules(const Rules& rules) { rules_ = rules; }

  [[nodiscard]] base::Offset start() const { return start_; }
  // No offset from here on has been delivered.
  [[nodiscard]] base::Offset end() const { return ranges_.empty() ? start_ : ranges_.back().end; }
  // Where the next acquisition begins. Nothing while the locks are used up.
  [[nodiscard]] std::optional<base::Offset> next_offset() const;
  [[nodiscard]] std::int64_t locked() const { return locked_; }
  [[nodiscard]] std::int64_t archiving() const { return archiving_; }
  [[nodiscard]] base::Instant wake_at() const { return wake_at_; }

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
  void release(std::uint64_t session);
  void expire(base::Instant now);
  void pass_log_start(base::Offset log_start);
  // The log lacks these records, and another replica may have them. They stay unfinished, also in
  // the stored state, and hold up no others: no acquisition and no dead letter asks for them.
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
    base::Instant deadline = base::kNever;

    [[nodiscard]] std::int64_t size() const { return end - first; }
    [[nodiscard]] bool has_no_record() const { return state == State::kArchived && count == 0; }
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
  void unlock(Range& range);
  // Moves the start offset, joins equal ranges, and counts. After each change.
  void tidy();

  Rules rules_;
  base::Offset start_;
  base::Offset log_start_{0};
  std::vector<Range> ranges_;  // from start_ on, without gaps
  std::uint64_t version_ = 0;
  std::uint64_t stored_version_ = 0;
  Tally tally_;
  // These follow from the ranges.
  std::optional<base::Offset> first_available_;
  std::int64_t in_flight_ = 0;  // what counts against the limit of locks
  std::int64_t locked_ = 0;
  std::int64_t archiving_ = 0;
  base::Offset awaited_upto_{0};
  base::Instant wake_at_ = base::kNever;
};

}  // namespace moldau::share
