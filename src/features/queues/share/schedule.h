// Schedule knows the key and the timestamp of the unfinished records of a share partition, and from
// these which of them may be acquired now. It learns them in the order of their offsets, so a
// record whose key it lacks holds up all behind it. Records that wait cost memory and no time: a
// plan visits only those that wait for nothing. Deliveries owns it. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "share/offsets.h"
#include "share/rules.h"

namespace moldau::share {

inline constexpr std::uint64_t kNoKey = 0;
// Of one schedule. A run is up to 255 neighbouring records that wait for the same key and time.
inline constexpr std::size_t kScheduledRunsMax = 1'250'000;

struct RecordOutline {
  base::Offset offset;
  base::Timestamp timestamp;
  std::uint64_t key = kNoKey;  // a hash: a collision only makes a record wait
};

// A part of the log without omissions: an offset that is in neither list has nothing to deliver.
struct Outline {
  Offsets offsets;
  std::vector<RecordOutline> records{};  // ascending
  std::vector<Offsets> awaited{};
};

// Available records that may not be acquired yet. Each counts for the first reason that it has.
struct Waiting {
  std::int64_t backoff = 0;
  std::int64_t delay = 0;
  std::int64_t key = 0;

  friend bool operator==(const Waiting&, const Waiting&) = default;
};

struct Unfinished {
  enum class Kind : std::uint8_t {
    kAvailable,
    kJustAcquired,
    kBusy,  // acquired for longer, or in its back-off
    kAwaited,
  };
  Offsets offsets;
  std::int16_t count = 0;
  Kind kind = Kind::kAvailable;
};

struct Plan {
  std::vector<Unfinished> ready;
  // Offsets without a record at the beginning of an available range. Those further in stay for
  // now, since finishing them would split the range.
  std::vector<Offsets> empty;
  std::optional<base::Offset> unknown;  // the first offset that is not learned, if locks are left
  std::optional<base::Timestamp> next_due;
  bool paced = false;  // a record is left out only because its key is ahead of the others
};

class Schedule {
 public:
  // With its part of the indexes.
  static constexpr std::size_t kRunBytes = 44;

  // Each unfinished record below it is known, unless it is awaited.
  [[nodiscard]] base::Offset end() const { return end_; }
  // In runs. Up to an eighth of them are finished.
  [[nodiscard]] std::size_t size() const { return runs_.size(); }
  // Without the back-off.
  [[nodiscard]] Waiting waiting() const { return waiting_; }

  // Takes the records that lie in `unfinished`, which ascends, until it has `runs_max` runs. It
  // keeps keys only under an order, and timestamps only under a delay.
  void learn(const Outline& outline, std::span<const Unfinished> unfinished, const Rules& rules,
             base::Timestamp time, std::size_t runs_max);
  // Whether a run with an unfinished record reaches into these offsets, which are finished.
  [[nodiscard]] bool reaches_into(Offsets finished) const;
  // Once for each offset.
  void finish(Offsets offsets);
  // `unfinished` ascends. At most `room` records become ready.
  [[nodiscard]] Plan plan(std::span<const Unfinished> unfinished, std::int64_t room,
                          const Rules& rules, base::Timestamp time);

 private:
  struct Run {
    base::Offset first;
    base::Timestamp timestamp;
    std::uint64_t key = kNoKey;
    std::uint32_t to_next = 0;  // the distance to its key's next run, or 0
    std::uint8_t size = 1;
    std::uint8_t left = 1;  // of its records, which are unfinished
    bool follows = false;   // an earlier run of its key is unfinished
    bool early = false;     // it is in early_

    [[nodiscard]] base::Offset end() const { return first + size; }
  };
  // The place of a run in runs_, plus dropped_. Only reindex() changes it.
  using Id = std::uint32_t;
  class Planner;

  [[nodiscard]] Run& run(Id id) { return runs_[id - dropped_]; }
  [[nodiscard]] const Run& run(Id id) const { return runs_[id - dropped_]; }
  [[nodiscard]] Id end_id() const { return static_cast<Id>(dropped_ + runs_.size()); }
  // These two give end_id() when there is none. The first run from `id` on that ends after the
  // offset, and the first one that waits for nothing.
  [[nodiscard]] Id seek(Id id, base::Offset offset) const;
  [[nodiscard]] Id next_free(Id id) const;
  // The order of the heap.
  [[nodiscard]] auto is_later() const;

  // Calls edit(run), and keeps waiting_ and free_ right.
  template <class Edit>
  void change(Id id, Edit edit);
  void count(const Run& counted, std::int64_t sign);
  void mark(Id id);
  // Enters a run into all indexes, after those before it.
  void index(Id id);
  void link(Id id);
  void postpone(Id id);
  [[nodiscard]] std::optional<base::Timestamp> next_due(const Rules& rules) const;
  void pass_time(const Rules& rules, base::Timestamp time);
  void drop_finished();
  // Erases the finished runs, and builds the indexes again.
  void reindex();

  std::deque<Run> runs_;
  Id dropped_ = 0;            // from the front
  std::size_t finished_ = 0;  // of runs_
  base::Offset end_{0};
  Waiting waiting_;
  std::vector<std::uint64_t> free_;  // a bit for each id: the run is due, and first of its key
  std::vector<Id> early_;            // a heap, with the earliest timestamp on top
  // A tag and the id + 1 of each key's last run, with linear probing. A map would need four times
  // the memory for a million keys. Only reindex() frees a slot.
  std::vector<Id> last_of_key_;
  std::size_t slots_used_ = 0;
};

}  // namespace moldau::share
