// A block splits when it is full, and goes when it is empty.
#include "txn/stored_ids.h"

#include <algorithm>

#include "base/assert.h"

namespace moldau::txn {
namespace {

constexpr std::size_t kSlotsInBlockMax = 256;
// A block grows by so many slots, since doubling would leave a third of the memory unused.
constexpr std::size_t kSpareSlots = 16;

}  // namespace

std::uint64_t StoredIds::hash_of(const base::TransactionalId& id) const {
  return base::sip_hash_low(secret_, base::as_bytes(id.view()));
}

std::optional<StoredId> StoredIds::find(const base::TransactionalId& id) const {
  if (size_ == 0) return std::nullopt;
  const std::uint64_t hash = hash_of(id);
  const auto block = blocks_.lower_bound(hash);
  if (block == blocks_.end()) return std::nullopt;
  const auto slot = std::ranges::lower_bound(block->second, hash, {}, &Slot::hash);
  if (slot == block->second.end() || slot->hash != hash) return std::nullopt;
  return StoredId{.offset = base::Offset(static_cast<std::int64_t>(slot->offset)),
                  .has_last_epoch = slot->has_last_epoch,
                  .aborted_by_producer = slot->aborted_by_producer};
}

void StoredIds::put(const base::TransactionalId& id, StoredId stored) {
  ASSERT(stored.offset >= base::Offset(0));
  const Slot slot{.hash = hash_of(id),
                  .offset = static_cast<std::uint64_t>(stored.offset.value()),
                  .has_last_epoch = stored.has_last_epoch,
                  .aborted_by_producer = stored.aborted_by_producer};
  const auto found = blocks_.lower_bound(slot.hash);
  Block& block = found == blocks_.end() ? blocks_[UINT64_MAX] : found->second;
  if (block.size() == block.capacity()) block.reserve(block.size() + kSpareSlots);
  const auto at = std::ranges::lower_bound(block, slot.hash, {}, &Slot::hash);
  if (at != block.end() && at->hash == slot.hash) {
    *at = slot;
    return;
  }
  block.insert(at, slot);
  ++size_;
  if (block.size() < kSlotsInBlockMax) return;
  const auto middle = block.begin() + (kSlotsInBlockMax / 2);
  blocks_.emplace((middle - 1)->hash, Block(block.begin(), middle));
  block = Block(middle, block.end());
}

void StoredIds::erase(const base::TransactionalId& id) {
  if (size_ == 0) return;
  const std::uint64_t hash = hash_of(id);
  const auto found = blocks_.lower_bound(hash);
  if (found == blocks_.end()) return;
  Block& block = found->second;
  const auto slot = std::ranges::lower_bound(block, hash, {}, &Slot::hash);
  if (slot == block.end() || slot->hash != hash) return;
  block.erase(slot);
  --size_;
  if (block.empty()) {
    blocks_.erase(found);
  } else if (block.capacity() > block.size() + (2 * kSpareSlots)) {
    block = Block(block.begin(), block.end());
  }
}

std::vector<base::Offset> StoredIds::offsets() const {
  std::vector<base::Offset> offsets;
  offsets.reserve(size_);
  for (const auto& [highest, block] : blocks_) {
    for (const Slot& slot : block) offsets.emplace_back(static_cast<std::int64_t>(slot.offset));
  }
  std::ranges::sort(offsets);
  return offsets;
}

}  // namespace moldau::txn
