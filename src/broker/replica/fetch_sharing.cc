#include "replica/fetch_sharing.h"

#include <algorithm>

namespace moldau::replica {
namespace {

bool is_heavy(const FetchLoad& load) {
  const bool crowds =
      load.response_bytes > std::min(kHeavyResponseBytes, load.response_bytes_max / 2);
  return load.bytes >= kHeavyLoopBytes || crowds || load.catches_up || load.syncs_slowly ||
         load.lacks_room;
}

}  // namespace

void FetchSharing::step(const FetchLoad& load, base::Instant now) {
  if (alone_) return;
  if (now - heavy_at_ >= kLightTimeToReturn) heavy_responses_ = 0;
  if (is_heavy(load)) {
    heavy_responses_ = std::min(heavy_responses_ + 1, kHeavyResponsesToLeave);
    heavy_at_ = now;
  }
  switch (place_) {
    case Place::kShared:
      // Without room the loop has dropped its records, and would get them again at once.
      if (heavy_responses_ == kHeavyResponsesToLeave || load.lacks_room) place_ = Place::kLeaving;
      break;
    case Place::kLeaving:
      place_ = Place::kOwn;
      break;
    case Place::kOwn:
      if (heavy_responses_ == 0) place_ = Place::kShared;
      break;
  }
}

}  // namespace moldau::replica
