// SpaceBudget is what may still be written to the disk under a data directory: the free bytes of
// the last look at it, less what was taken since. Whoever writes much takes the bytes first, so
// that records are refused before the disk is full, however fast they come; what is small, as
// indexes and checkpoints, the reserve covers until the next look. Each use of the disk ends at its
// own distance from the end (docs/internals/decisions/0009-disk-reserve.md). Data directories on
// one file system share a budget. Any loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "rt/loop.h"
#include "rt/task.h"
#include "storage/error.h"

namespace moldau::storage::internal {

enum class SpaceUse : std::uint8_t {
  kOptional,  // what can wait, as compaction, or only makes appends faster: not below
              // enough_bytes()
  kRecords,   // topics: not into the reserve
  kInternal,  // topics that Kafka keeps for itself, as committed offsets: half of the reserve
  kMetadata,  // the metadata log, without which the node ends: all of it
};

class SpaceBudget {
 public:
  SpaceBudget(std::uint64_t device, std::uint64_t reserve_bytes)
      : device_(device), reserve_bytes_(reserve_bytes) {}

  // False: that would go too far. Each byte that was taken is settled once.
  [[nodiscard]] bool take(std::uint64_t bytes, SpaceUse use);
  [[nodiscard]] bool has(std::uint64_t bytes, SpaceUse use) const;
  // So many of the taken bytes are on the disk, or will never be.
  void settle(std::uint64_t bytes) { settled_.fetch_add(bytes, std::memory_order_relaxed); }

  // What a look at the disk has found; `settled_before` is settled_bytes() from before it.
  void look(std::uint64_t free_bytes, std::uint64_t settled_before);
  [[nodiscard]] std::uint64_t settled_bytes() const {
    return settled_.load(std::memory_order_relaxed);
  }

  // Records are refused: from the first one that would have gone into the reserve until
  // enough_bytes() are free.
  [[nodiscard]] bool full() const { return full_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::uint64_t free_bytes() const;
  [[nodiscard]] std::uint64_t reserve_bytes() const { return reserve_bytes_; }
  [[nodiscard]] std::uint64_t enough_bytes() const { return 2 * reserve_bytes_; }
  [[nodiscard]] std::uint64_t device() const { return device_; }

  // The error for what was not granted in that directory: the disk is full.
  [[nodiscard]] std::unexpected<Error> refusal(const std::string& directory) const;

 private:
  [[nodiscard]] std::uint64_t kept_from(SpaceUse use) const;

  std::uint64_t device_;
  std::uint64_t reserve_bytes_;
  // Totals since the start. What is taken and not settled may be missing in free_bytes of a look,
  // and so counts against it.
  std::atomic<std::uint64_t> taken_{0};
  std::atomic<std::uint64_t> settled_{0};
  std::atomic<std::uint64_t> taken_max_{0};
  std::atomic<bool> full_{false};
};

// Removes the directory's moldau.reserve, if it is there.
[[nodiscard]] rt::Task<> give_reserve_back(rt::Loop* loop, std::string directory);

}  // namespace moldau::storage::internal
