#include "storage/internal/cleaner/offset_map.h"

#include <algorithm>

#include "base/assert.h"

namespace moldau::storage::internal {

OffsetMap::OffsetMap(std::size_t keys_max, base::SipKey secret)
    : entries_(slots_for(keys_max)), keys_max_(keys_max), secret_(secret) {
  ASSERT(keys_max > 0);
}

std::size_t OffsetMap::keys_in(std::size_t bytes, double load_factor) {
  // What the constructor adds is never less than nothing, nor more than a tenth.
  const double part = std::clamp(load_factor, 0.0, 0.9);
  const auto keys = static_cast<std::size_t>(static_cast<double>(bytes / kEntryBytes) * part);
  return std::max(keys, std::size_t{1});
}

std::size_t OffsetMap::place_of(const base::Hash128& hash) const {
  auto place = static_cast<std::size_t>(
      (static_cast<__uint128_t>(hash.low) * static_cast<__uint128_t>(entries_.size())) >> 64);
  while (entries_[place].next_offset != 0 && entries_[place].hash != hash) {
    place = place + 1 == entries_.size() ? 0 : place + 1;
  }
  return place;
}

bool OffsetMap::put(base::Bytes key, base::Offset offset) {
  const base::Hash128 hash = base::sip_hash(secret_, key);
  Entry& entry = entries_[place_of(hash)];
  if (entry.next_offset == 0) {
    if (size_ == keys_max_) return false;
    ++size_;
    entry.hash = hash;
  }
  entry.next_offset = offset.value() + 1;
  return true;
}

std::optional<base::Offset> OffsetMap::find(base::Bytes key) const {
  const Entry& entry = entries_[place_of(base::sip_hash(secret_, key))];
  if (entry.next_offset == 0) return std::nullopt;
  return base::Offset(entry.next_offset - 1);
}

}  // namespace moldau::storage::internal
