// Decides which cuts a backup keeps, and which offsets a restore at one of them gives to partitions
// and groups. A cut is an end offset for each partition, chosen so that it splits no transaction
// (docs/internals/cuts.md). It uses neither clock nor store; any thread.
#pragma once

#include <map>
#include <vector>

#include "base/ids.h"
#include "wire/cut.h"
#include "wire/tier_backup.h"
#include "wire/tier_groups.h"

namespace moldau::backup {

using Ends = std::map<base::TopicIdPartition, base::Offset>;

// Returns the backup's cuts, oldest first.
[[nodiscard]] std::vector<wire::Cut> cuts_in(const wire::TierBackup& backup);

// Returns, for each partition, the offset up to which the store must have the records for a restore
// at this cut. That includes the commit markers below the cut, and the records that those
// transactions have consumed. It covers only the topics that are tiered in the backup.
[[nodiscard]] Ends needs_of(const wire::Cut& cut, const wire::TierBackup& backup);
// Returns the entries of `needs` that `stored` does not reach. A partition that `stored` lacks has
// nothing in the store.
[[nodiscard]] Ends unmet(Ends needs, const Ends& stored);

// Drops all cuts but three: the newest one whose records are uploaded (`stored` has the uploads'
// end offsets), the one after it, and the newest of all. The second is kept because uploads that
// always lag would otherwise never reach any cut.
void drop_spare_cuts(std::vector<wire::Cut>& cuts, const wire::TierBackup& backup,
                     const Ends& stored);

// Returns whether the backup's cluster had transactions, as far as the backup and these cuts of it
// show.
[[nodiscard]] bool has_transactions(const wire::TierBackup& backup,
                                    const std::vector<wire::Cut>& cuts);

// Resets each group offset that a transaction has committed, before the cut or since, to its value
// at the cut. The other offsets are kept, since they are newer. Afterwards the consumer groups'
// topics have ids but no names.
void set_offsets_to_cut(std::vector<wire::TierGroups::Group>& groups, const wire::Cut& cut);

}  // namespace moldau::backup
