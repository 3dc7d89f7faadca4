#include "tiering/basis.h"

#include <algorithm>

#include "config/era.h"
#include "tiering/debts.h"

namespace moldau::tiering {

storage::TierBasis basis_of(const tier::Manifest& manifest) {
  if (manifest.compacted_upto <= manifest.start) return {.switches = switches_of(manifest)};
  return {.switches = switches_of(manifest),
          .marks = {.compacted_upto = manifest.compacted_upto, .purged_upto = manifest.purged_upto},
          .epoch = manifest.highest_epoch()};
}

bool is_back_at_earlier_tier(const storage::TierBasis& basis, const tier::Manifest& found,
                             std::int64_t switches) {
  return switches > 0 && basis.switches == switches && switches_of(found) <= switches &&
         (found.state == tier::State::kOff || is_of_removed_tier(found, switches));
}

bool is_rewritten_by_other(const storage::TierBasis& basis, const tier::Manifest& found) {
  const base::Offset compacted = basis.marks.compacted_upto;
  // A merge gives objects a new writer too, but leaves the marks.
  if (compacted <= found.start || basis_of(found).marks == basis.marks) return false;
  const auto is_of_other = [&](const auto& object) {
    // The owner record may have lacked this cluster's last elections.
    return object.id.base < compacted &&
           std::int64_t{object.id.writer.value()} - basis.epoch.value() >
               config::kEpochsBetweenEras / 2;
  };
  return std::ranges::any_of(found.pages, is_of_other) ||
         std::ranges::any_of(found.segments, is_of_other);
}

}  // namespace moldau::tiering
