// KeyEntry is what the index knows of one record, in 24 bytes: a hash of its key, its offset and
// time, and where in its batch it lies. Files hold entries as memory does. Pure; any thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "base/time.h"

namespace moldau::lookup::internal {

inline constexpr int kHashBits = 48;
// Of hashes, offsets and times.
inline constexpr std::int64_t kEntryFieldMax = (std::int64_t{1} << kHashBits) - 1;

// Lets a reader take one record out of a large batch, whose checksum covers only the whole.
struct RecordPlace {
  static constexpr std::uint32_t kMask = (1U << 24) - 1;
  std::uint32_t position = 0;  // in the batch's body; below kMask
  std::uint32_t check = 0;     // the bits of kMask of the record's CRC-32C
};

class KeyEntry {
 public:
  KeyEntry() = default;
  KeyEntry(std::uint64_t hash, base::Offset offset, base::Timestamp time,
           std::optional<RecordPlace> place) {
    const std::uint64_t spare = place ? std::uint64_t{place->position + 1} << 24 | place->check : 0;
    hash_ = hash << 16 | spare >> 32;
    offset_ = static_cast<std::uint64_t>(offset.value()) << 16 | (spare >> 16 & 0xFFFF);
    time_ = stored_time(time) << 16 | (spare & 0xFFFF);
  }

  // Keeps the order of times; those before 1970 or after the year 10889 become equal.
  [[nodiscard]] static std::uint64_t stored_time(base::Timestamp time) {
    return static_cast<std::uint64_t>(
        std::clamp<std::int64_t>(time.value(), -1, kEntryFieldMax - 1) + 1);
  }

  [[nodiscard]] std::uint64_t hash() const { return hash_ >> 16; }
  [[nodiscard]] base::Offset offset() const {
    return base::Offset(static_cast<std::int64_t>(offset_ >> 16));
  }
  [[nodiscard]] std::uint64_t time() const { return time_ >> 16; }
  [[nodiscard]] std::optional<RecordPlace> place() const {
    const std::uint64_t spare =
        (hash_ & 0xFFFF) << 32 | (offset_ & 0xFFFF) << 16 | (time_ & 0xFFFF);
    if (spare == 0) return std::nullopt;
    return RecordPlace{.position = static_cast<std::uint32_t>(spare >> 24) - 1,
                       .check = static_cast<std::uint32_t>(spare) & RecordPlace::kMask};
  }

  // The order of a run: by hash, and the newest first.
  [[nodiscard]] bool comes_before(const KeyEntry& other) const {
    return hash() != other.hash() ? hash() < other.hash() : offset_ > other.offset_;
  }
  friend bool operator==(const KeyEntry&, const KeyEntry&) = default;

 private:
  std::uint64_t hash_ = 0;
  std::uint64_t offset_ = 0;
  std::uint64_t time_ = 0;
};

// Asks for the newest entry that it matches.
struct Probe {
  std::uint64_t hash = 0;
  base::Offset below{0};
  std::uint64_t time_max = kEntryFieldMax;  // as stored

  [[nodiscard]] bool matches(const KeyEntry& entry) const {
    return entry.hash() == hash && entry.offset() < below && entry.time() <= time_max;
  }
};

// The offsets whose records with a key are all in a table or a run, and how the log was then.
struct Coverage {
  base::Offset from{0};
  base::Offset upto{0};
  // Of the offset before `upto`. A log that has the same there has the same below.
  base::LeaderEpoch last_epoch{-1};
  base::Offset cleaned_upto{-1};
  // The log lacked records that a replica may bring back under the same epoch.
  bool doubtful = false;

  void extend(const Coverage& next) {
    upto = next.upto;
    last_epoch = next.last_epoch;
    cleaned_upto = std::min(cleaned_upto, next.cleaned_upto);
    doubtful = doubtful || next.doubtful;
  }
  friend bool operator==(const Coverage&, const Coverage&) = default;
};

}  // namespace moldau::lookup::internal
