#include "controller/internal/comeback.h"

#include <algorithm>

#include "metadata/replica_status.h"

namespace moldau::controller {

Kept kept_after(const Comeback& comeback, const base::DirectoryId& recorded, bool replicated) {
  // A replica that has not reported its directory may have lain in any.
  const bool unplaced = base::is_reserved(recorded);
  if (unplaced && comeback.lacks_a_directory) return Kept::kUnknown;
  const bool rolled_back = std::ranges::any_of(comeback.rolled_back, [&](const auto& directory) {
    return unplaced || metadata::lies_in(recorded, directory);
  });
  // Out of the ELR it would still be elected as the last leader, and the others would truncate.
  if (rolled_back && replicated) return Kept::kUnknown;
  const bool intact = comeback.last_run != LastRun::kUnknown && comeback.rolled_back.empty();
  return intact ? Kept::kAll : Kept::kMaybeLess;
}

}  // namespace moldau::controller
