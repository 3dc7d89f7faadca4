#include "storage/internal/cleaner/tombstones.h"

#include <algorithm>

namespace moldau::storage::internal {

void add_to(std::optional<Tombstones>& all, const std::optional<Tombstones>& more) {
  if (!more) return;
  if (!all) all = more;
  if (more->first.offset < all->first.offset) all->first = more->first;
  if (more->earliest.horizon < all->earliest.horizon) all->earliest = more->earliest;
  all->last = std::max(all->last, more->last);
}

void add_to(std::optional<Tombstones>& all, const Tombstone& one) {
  add_to(all, Tombstones{.first = one, .earliest = one, .last = one.offset});
}

std::optional<Tombstones> KnownTombstones::in(base::Offset from, base::Offset upto) const {
  std::optional<Tombstones> all;
  for (auto at = segments_.lower_bound(from); at != segments_.end() && at->first < upto; ++at) {
    add_to(all, at->second);
  }
  return all;
}

void KnownTombstones::searched(base::Offset segment, base::Offset upto,
                               const std::optional<Tombstones>& found) {
  searched_upto_ = std::max(searched_upto_, upto);
  std::optional<Tombstones> all = in(segment, segment + 1);
  add_to(all, found);
  if (all) segments_.insert_or_assign(segment, *all);
}

void KnownTombstones::compacted(base::Offset from, base::Offset upto,
                                const std::optional<Tombstones>& kept) {
  segments_.erase(segments_.lower_bound(from), segments_.lower_bound(upto));
  searched(from, upto, kept);
}

void KnownTombstones::forget_from(base::Offset offset) {
  searched_upto_ = std::min(searched_upto_, offset);
  std::erase_if(segments_, [&](const auto& entry) { return entry.second.first.offset >= offset; });
}

void KnownTombstones::forget_below(base::Offset offset) {
  segments_.erase(segments_.begin(), segments_.lower_bound(offset));
}

}  // namespace moldau::storage::internal
