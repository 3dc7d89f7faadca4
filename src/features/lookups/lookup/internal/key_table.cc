// The newest entries: adding, finding, sorting.
#include "lookup/internal/key_table.h"

#include <algorithm>
#include <bit>
#include <iterator>
#include <numeric>
#include <ranges>
#include <span>

namespace moldau::lookup::internal {
namespace {

// The entries' indexes, by the first two digits of their hashes and then the newest first. A radix
// sort: it moves no entry, and its counters fit the processor's first cache.
std::vector<std::uint32_t> order_by_two_digits(std::span<const KeyEntry> entries, int digit_bits) {
  struct Item {
    std::uint32_t high = 0;
    std::uint32_t index = 0;
  };
  const std::size_t values = std::size_t{1} << digit_bits;
  const auto high = [digit_bits](const KeyEntry& entry) {
    return static_cast<std::uint32_t>(entry.hash() >> (kHashBits - digit_bits));
  };
  const auto low = [digit_bits, values](const KeyEntry& entry) {
    return entry.hash() >> (kHashBits - (2 * digit_bits)) & (values - 1);
  };
  std::vector<std::uint32_t> low_ends(values, 0);
  std::vector<std::uint32_t> high_begins(values, 0);
  for (const KeyEntry& entry : entries) {
    ++low_ends[low(entry)];
    ++high_begins[high(entry)];
  }
  std::inclusive_scan(low_ends.begin(), low_ends.end(), low_ends.begin());
  std::exclusive_scan(high_begins.begin(), high_begins.end(), high_begins.begin(), 0U);
  std::vector<Item> by_low(entries.size());
  // Each bucket fills from its end, which puts its newest entry first.
  for (std::uint32_t i = 0; i < entries.size(); ++i) {
    by_low[--low_ends[low(entries[i])]] = {.high = high(entries[i]), .index = i};
  }
  std::vector<std::uint32_t> order(entries.size());
  for (const Item item : by_low) order[high_begins[item.high]++] = item.index;
  return order;
}

}  // namespace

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

// Hashes are spread evenly, so their first bits leave little to sort.
std::vector<KeyEntry> KeyTable::sorted() const {
  // So many bits more than tell the entries apart, in two digits.
  constexpr int kSpareBits = 4;
  constexpr int kDigitBitsMax = 12;
  const int bits = static_cast<int>(std::bit_width(entries_.size())) + kSpareBits;
  const int digit_bits = std::min((bits + 1) / 2, kDigitBitsMax);
  const std::vector<std::uint32_t> order = order_by_two_digits(entries_, digit_bits);
  const auto gathered = std::views::transform(
      order, [this](std::uint32_t at) -> const KeyEntry& { return entries_[at]; });
  std::vector<KeyEntry> all(gathered.begin(), gathered.end());
  const auto in_order = [](const KeyEntry& a, const KeyEntry& b) { return a.comes_before(b); };
  const int shift = kHashBits - (2 * digit_bits);
  for (auto at = all.begin(); (at = std::is_sorted_until(at, all.end(), in_order)) != all.end();) {
    const auto differs = [shift, digits = at->hash() >> shift](const KeyEntry& entry) {
      return entry.hash() >> shift != digits;
    };
    const auto first = std::find_if(std::make_reverse_iterator(at), all.rend(), differs).base();
    at = std::find_if(at, all.end(), differs);
    std::sort(first, at, in_order);
  }
  return all;
}

}  // namespace moldau::lookup::internal
