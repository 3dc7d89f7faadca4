// JournalStage copies batches to where the journal writes them from, at once when they are
// appended: their checksum has just brought them into the processor's cache. By the time of their
// round they have left it, and the copy costs up to three times as much
// (docs/internals/decisions/0021-copied-while-in-the-cache.md).
//
// It guesses that a batch will be in the committer's next round through the journal. A wrong guess
// costs only time: a staged batch is no entry until that round takes it, what is not taken becomes
// zeros, and any batch can still be journaled from the tail cache. It stages while rounds are large
// and take nearly all of it, in two pieces of rt::DirectMemory: one fills while the other is
// written. It takes them when rounds stay large, and gives them back when they stay small. One
// loop, the committer's.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "rt/disk.h"
#include "storage/internal/journal/journal.h"
#include "storage/internal/log/tail_cache.h"

namespace moldau::storage::internal {

class JournalStage {
 public:
  // `round_bytes_min`: LogStoreOptions::staged_round_bytes.
  JournalStage(rt::Disk& disk, std::size_t round_bytes_min)
      : disk_(&disk), round_bytes_min_(round_bytes_min) {}

  // Copies the batch, if that seems worth it, and notes it in batch.staged.
  void offer(std::string_view topic, TailBatch& batch);
  // What it has of the batch, with the room for header and name; 0: nothing.
  [[nodiscard]] std::size_t bytes_of(const TailBatch& batch) const;
  // Whether a round that can take so much of it should: the rest would be written as zeros.
  [[nodiscard]] bool is_worth(std::size_t bytes) const;
  // The batch, which it has, is an entry of this round.
  void take(const TailBatch& batch, const EntryHeader& header, std::string_view topic);

  // After each gathering; `round_bytes` went to the journal. Adds the entries that were taken, in
  // their order, and yields their bytes: valid until the next call. Then it has no batch.
  [[nodiscard]] base::Bytes finish(std::size_t round_bytes, std::vector<PendingEntry>& entries);

 private:
  struct Staged {
    base::MutableBytes bytes;
    std::optional<PendingEntry> entry;
  };

  [[nodiscard]] bool has(const TailBatch& batch) const { return batch.staged >= first_number_; }

  rt::Disk* disk_;
  std::size_t round_bytes_min_;
  std::array<std::unique_ptr<rt::DirectMemory>, 2> memory_;  // the first one fills
  std::size_t used_ = 0;
  std::vector<Staged> staged_;
  std::uint64_t first_number_ = 1;
  bool any_taken_ = false;
  bool in_vain_ = false;  // the last time that it had something
  bool staging_ = false;
  std::uint32_t rounds_to_rest_ = 0;
  // In a row, up to the last one.
  std::uint64_t large_rounds_ = 0;
  std::uint64_t small_rounds_ = 0;
};

}  // namespace moldau::storage::internal
