// The newest entries: adding, finding, sorting.
#include "lookup/internal/key_table.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace moldau::lookup::internal {

void KeyTable::add(const Coverage& coverage, const std::vector<KeyEntry>& entries,
                   std::size_t log_bytes) {
  if (covers_nothing()) coverage_ = coverage;
  coverage_.extend(coverage);
  log_bytes_ += log_bytes;
  entries_.insert(entries_.end(), entries.begin(), entries.end());
}

void KeyTable::link() {
  if (buckets_.size() * 2 < entries_.size() || buckets_.empty()) {
    buckets_.assign(std::bit_ceil(entries_.size()), 0);
    older_.clear();
  }
  while (older_.size() < entries_.size()) {
    std::uint32_t& newest = buckets_[entries_[older_.size()].hash() & (buckets_.size() - 1)];
    older_.push_back(newest);
    newest = static_cast<std::uint32_t>(older_.size());
  }
}

std::optional<KeyEntry> KeyTable::newest(const Probe& probe) {
  if (entries_.empty() || probe.below <= coverage_.from) return std::nullopt;
  link();
  for (std::uint32_t at = buckets_[probe.hash & (buckets_.size() - 1)]; at != 0;
       at = older_[at - 1]) {
    if (probe.matches(entries_[at - 1])) return entries_[at - 1];
  }
  return std::nullopt;
}

// Hashes are spread evenly, so one pass by their first bits leaves little to sort.
std::vector<KeyEntry> KeyTable::sorted() const {
  constexpr std::uint32_t kInsertedEntriesMax = 16;
  const int bits = static_cast<int>(std::bit_width(entries_.size()));
  const int shift = kHashBits - bits;
  std::vector<std::uint32_t> begins((std::size_t{1} << bits) + 1, 0);
  for (const KeyEntry& entry : entries_) ++begins[entry.hash() >> shift];
  for (std::size_t i = 1; i < begins.size(); ++i) begins[i] += begins[i - 1];
  std::vector<KeyEntry> all(entries_.size());
  // Each bucket fills from its end, which puts its newest entry first.
  for (const KeyEntry& entry : entries_) all[--begins[entry.hash() >> shift]] = entry;
  const auto in_order = [](const KeyEntry& a, const KeyEntry& b) { return a.comes_before(b); };
  for (std::size_t i = 0; i + 1 < begins.size(); ++i) {
    if (begins[i + 1] - begins[i] <= kInsertedEntriesMax) continue;
    std::sort(all.begin() + begins[i], all.begin() + begins[i + 1], in_order);
  }
  // No entry leaves its bucket, and the large ones are in order.
  for (std::size_t i = 1; i < all.size(); ++i) {
    for (std::size_t at = i; at > 0 && in_order(all[at], all[at - 1]); --at) {
      std::swap(all[at], all[at - 1]);
    }
  }
  return all;
}

}  // namespace moldau::lookup::internal
