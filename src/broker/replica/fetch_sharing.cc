#include "replica/fetch_sharing.h"

#include <algorithm>
#include <utility>

namespace moldau::replica {
namespace {

constexpr base::Duration kHeavyTimeMax = kLightTimeToReturn / kLightTimeDivisor;
constexpr std::size_t kHeavyBytesForEachLoop = std::size_t{64} << 10;

base::Duration heavy_time_of(const FetchLoad& load, base::Duration time, std::size_t loops) {
  // In full, because many loops take turns in having the largest part.
  if (load.response_bytes > std::min(kHeavyResponseBytes, load.response_bytes_max / 2)) {
    return kHeavyFetchTimeMax;
  }
  // Sharing saves few loops little. A leader divides the limit among its loops, and whole batches
  // fill at least half of a part.
  const std::size_t heavy = std::min(
      {kHeavyLoopBytes, kHeavyBytesForEachLoop * loops, load.response_bytes_max / loops / 2 + 1});
  if (load.bytes >= heavy || load.catches_up || load.syncs_slowly || load.lacks_room) {
    return std::min(time, kHeavyFetchTimeMax);
  }
  return -time / kLightTimeDivisor;
}

}  // namespace

void FetchSharing::step(const FetchLoad& load, base::Instant now) {
  if (loops_ == 1) return;
  const base::Duration time = now - std::exchange(stepped_at_, now);
  heavy_time_ =
      std::clamp(heavy_time_ + heavy_time_of(load, time, loops_), base::Duration(0), kHeavyTimeMax);
  switch (place_) {
    case Place::kShared:
      // Without room the loop has dropped its records, and would get them again at once.
      if (heavy_time_ >= kHeavyTimeToLeave || load.lacks_room) place_ = Place::kLeaving;
      break;
    case Place::kLeaving:
      place_ = Place::kOwn;
      heavy_time_ = kHeavyTimeMax;
      break;
    case Place::kOwn:
      if (heavy_time_ == base::Duration(0)) place_ = Place::kShared;
      break;
  }
}

}  // namespace moldau::replica
