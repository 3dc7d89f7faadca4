// Decides which cuts a backup keeps, and which offsets a restore at one of them gives to partitions
// and groups. A cut is an end offset for each partition, chosen so that it splits no transaction
// (docs/internals/cuts.md). It uses neither clock nor store; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "wire/cut.h"
#include "wire/tier_backup.h"
#include "wire/tier_groups.h"

namespace moldau::backup {

using Ends = std::map<base::TopicIdPartition, base::Offset>;

// Beyond what a cluster can hold: a backup, a manifest or a folder that says more is damaged.
inline constexpr std::int32_t kOldPartitionsMax = 1'000'000;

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

// Returns the cut that was taken for the backup, after its groups' offsets were read.
[[nodiscard]] std::optional<wire::Cut> own_cut_of(const wire::TierBackup& backup);
// Returns the ends of the partitions that the cut covers.
[[nodiscard]] Ends ends_of(const wire::Cut& cut);
// Returns INT64_MAX for each partition whose uploads the backup's cuts wait for.
[[nodiscard]] Ends unknown_ends(const wire::TierBackup& backup);
// Lowers each of `later` to what the partition had at the cut, where the cut tells that.
[[nodiscard]] Ends ends_at(const wire::Cut& cut, Ends later);

using Groups = std::vector<wire::TierGroups::Group>;

// Returns the groups of all coordinators that have responded to some backup.
[[nodiscard]] Groups groups_in(const wire::TierBackup& backup);
// Lowers each offset to its value in `earlier`. One that `earlier` lacks becomes kNoOffset, which
// stands for the partition's start: a group without an offset might begin at the end.
void lower_offsets(Groups& groups, const Groups& earlier);
// Lowers each offset that the cut has to its value there.
void lower_offsets(Groups& groups, const wire::Cut& cut);

// Resets each group offset that a transaction has committed, before the cut or since, to its value
// at the cut, or else to kNoOffset. The other offsets are kept. Afterwards the consumer groups'
// topics have ids but no names.
void set_offsets_to_cut(Groups& groups, const wire::Cut& cut);

}  // namespace moldau::backup
