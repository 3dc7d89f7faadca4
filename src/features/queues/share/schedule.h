// Schedule knows the key and the timestamp of the first unfinished records of a share partition,
// and from these which of them may be acquired now. It learns them in the order of their offsets,
// so a record whose key it lacks holds up all behind it. Deliveries owns it. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "share/offsets.h"
#include "share/rules.h"

namespace moldau::share {

inline constexpr std::uint64_t kNoKey = 0;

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
    kBusy,  // acquired, or in its back-off
    kAwaited,
  };
  Offsets offsets;
  std::int16_t count = 0;
  Kind kind = Kind::kAvailable;
};

struct Plan {
  std::vector<Unfinished> ready;
  std::optional<base::Offset> unknown;  // the first offset of the window that is not learned
  std::optional<base::Timestamp> next_due;
  Waiting waiting;  // without the back-off
};

class Schedule {
 public:
  static constexpr std::size_t kRecordBytes = 32;

  // Each unfinished record below it is known, unless it is awaited.
  [[nodiscard]] base::Offset end() const { return end_; }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  [[nodiscard]] std::size_t capacity() const { return entries_.capacity(); }

  // Takes the records from `from` on, which is the `unknown` of the last plan.
  void learn(const Outline& outline, base::Offset from);
  void forget(base::Offset from);
  // Also forgets what is finished. `unfinished` ascends, and its last range has no end.
  [[nodiscard]] Plan plan(std::span<const Unfinished> unfinished, const Rules& rules,
                          base::Timestamp time);

 private:
  struct Entry : RecordOutline {
    bool follows = false;  // an earlier entry has its key
  };
  static_assert(sizeof(Entry) == kRecordBytes);

  void keep_only(std::span<const Unfinished> unfinished);
  void link_keys();

  std::vector<Entry> entries_;
  base::Offset end_{0};
  bool linked_ = true;
};

}  // namespace moldau::share
