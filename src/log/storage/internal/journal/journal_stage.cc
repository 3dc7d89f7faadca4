#include "storage/internal/journal/journal_stage.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/prefetch.h"
#include "base/streaming_copy.h"

namespace moldau::storage::internal {

namespace {

// A staged batch has an entry header of its own, which smaller ones than this part of
// round_bytes_min are not worth.
constexpr std::size_t kSmallestBatchPart = 64;
// At most this part of what is written may be zeros for batches that were not taken.
constexpr std::size_t kWastedPartMax = 8;
// After two rounds in a row that took nothing.
constexpr std::uint32_t kRestRounds = 16;
// One slow write makes the next round of every loop large, which is not worth memory for each.
constexpr std::uint64_t kLargeRoundsForMemory = 3;
constexpr std::uint64_t kSmallRoundsWithMemoryMax = 256;
// The end of an entry and the headers of the next. They are written the ordinary way, so their
// lines must be fetched, and the streaming stores would wait behind that.
using Seam = std::array<std::byte, 256>;

}  // namespace

void JournalStage::offer(std::string_view topic, TailBatch& batch) {
  if (!staging_ || batch.size() < round_bytes_min_ / kSmallestBatchPart) return;
  if (memory_.front() == nullptr) memory_.front() = disk_->direct_memory();
  if (memory_.front() == nullptr) return;
  const base::MutableBytes left = memory_.front()->bytes().subspan(used_);
  const std::size_t size = entry_bytes(topic.size(), batch.size());
  if (size > left.size()) return;
  if (left.size() - size >= sizeof(Seam)) {
    base::prefetch(reinterpret_cast<const Seam*>(left.data() + size - 1));
  }
  const std::size_t batch_at = entry_bytes(topic.size(), 0);
  std::memset(left.data(), 0, batch_at);
  std::ranges::copy(base::as_bytes(topic), left.data() + kEntryHeaderBytes);
  std::memcpy(left.data() + batch_at, batch.header.data(), batch.header.size());
  base::streaming_copy(batch.body.span(), left.data() + batch_at + batch.header.size());
  std::ranges::fill(left.first(size).subspan(batch_at + batch.size()), std::byte{0});
  batch.staged = first_number_ + staged_.size();
  staged_.push_back({.bytes = left.first(size), .entry = std::nullopt});
  used_ += size;
}

std::size_t JournalStage::bytes_of(const TailBatch& batch) const {
  return has(batch) ? staged_[batch.staged - first_number_].bytes.size() : 0;
}

bool JournalStage::is_worth(std::size_t bytes) const {
  return bytes > 0 && bytes >= used_ - used_ / kWastedPartMax;
}

void JournalStage::take(const TailBatch& batch, const EntryHeader& header, std::string_view topic) {
  ASSERT(bytes_of(batch) == entry_bytes(topic.size(), batch.size()));
  Staged& staged = staged_[batch.staged - first_number_];
  staged.entry = PendingEntry{.header = header, .name = topic, .to = staged.bytes.data()};
  any_taken_ = true;
}

base::Bytes JournalStage::finish(std::size_t round_bytes, std::vector<PendingEntry>& entries) {
  base::Bytes taken;
  if (!staged_.empty()) base::finish_streaming_copies();
  if (any_taken_) {
    for (const Staged& staged : staged_) {
      if (staged.entry.has_value()) {
        entries.push_back(*staged.entry);
      } else {
        std::ranges::fill(staged.bytes, std::byte{0});
      }
    }
    taken = memory_.front()->bytes().first(used_);
    std::swap(memory_.front(), memory_.back());
  }
  if (!staged_.empty()) {
    if (!any_taken_ && in_vain_) rounds_to_rest_ = kRestRounds;
    in_vain_ = !any_taken_;
  }
  const bool is_large = round_bytes >= round_bytes_min_;
  large_rounds_ = is_large ? large_rounds_ + 1 : 0;
  small_rounds_ = is_large ? 0 : small_rounds_ + 1;
  if (small_rounds_ == kSmallRoundsWithMemoryMax) memory_ = {};
  const bool has_memory = memory_.front() != nullptr || memory_.back() != nullptr;
  staging_ = rounds_to_rest_ == 0 && large_rounds_ >= (has_memory ? 1 : kLargeRoundsForMemory);
  if (rounds_to_rest_ > 0) --rounds_to_rest_;
  first_number_ += staged_.size();
  staged_.clear();
  used_ = 0;
  any_taken_ = false;
  return taken;
}

}  // namespace moldau::storage::internal
