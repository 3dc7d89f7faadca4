// Decides which cuts a backup keeps, and what a restore at one of them gives to partitions and
// groups (docs/internals/cuts.md). No clock, no store; any thread.
#pragma once

#include <map>
#include <vector>

#include "base/ids.h"
#include "wire/cut.h"
#include "wire/tier_backup.h"
#include "wire/tier_groups.h"

namespace moldau::backup {

using Ends = std::map<base::TopicIdPartition, base::Offset>;

// Oldest first.
[[nodiscard]] std::vector<wire::Cut> cuts_in(const wire::TierBackup& backup);

// How far the store must have each partition, so that it has the cut's commit markers and what
// their transactions have read. Only of topics that the backup has as tiered.
[[nodiscard]] Ends needs_of(const wire::Cut& cut, const wire::TierBackup& backup);
// A partition that `stored` lacks has nothing in the store.
[[nodiscard]] Ends unmet(Ends needs, const Ends& stored);

// Keeps the newest cut that the store reaches, the next one, and the last. Without the next one, a
// store that always lags would never reach any.
void drop_spare_cuts(std::vector<wire::Cut>& cuts, const wire::TierBackup& backup,
                     const Ends& stored);

// Whether its cluster had any, as far as the backup and these cuts of it tell.
[[nodiscard]] bool has_transactions(const wire::TierBackup& backup,
                                    const std::vector<wire::Cut>& cuts);

// Each offset that a transaction has committed, before the cut or since, becomes what it was at the
// cut. The others stay, since they are newer. The topics lose their names.
void set_offsets_to_cut(std::vector<wire::TierGroups::Group>& groups, const wire::Cut& cut);

}  // namespace moldau::backup
