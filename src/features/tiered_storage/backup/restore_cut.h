// Chooses the cut at which a restore ends, and reports it to the operator. A cut is an end offset
// for each partition, chosen so that it splits no transaction. Loop 0.
#pragma once

#include <optional>
#include <string>

#include "backup/job.h"
#include "backup/old_cluster.h"
#include "wire/cut.h"
#include "wire/tier_backup.h"

namespace moldau::backup {

struct ChosenCut {
  std::optional<wire::Cut> cut;
  // True if the cluster had transactions.
  bool matters = false;
  // A clause that says why there is no cut, or none as new as the backup.
  std::string held_back;
};

// Returns the newest of the backup's cuts (end offsets that split no transaction) for which the
// manifests have the needed records. The job's choice of topics plays no part, so topics that are
// restored one by one end at the same cut.
rt::Task<Outcome<ChosenCut>> choose_cut(Job* job, const wire::TierBackup* backup);

// Gives `old` its groups, and names the partitions that lack records. Offsets from outside of
// transactions are those of the newest backup whose partition ends the restore reaches, since any
// topic may have a group's output. OldCluster::backup is that of `newest`, and its cut is chosen.
rt::Task<Outcome<void>> choose_offsets(Job* job, OldCluster* old, BackupFolder* backups,
                                       NewestBackup newest);

// Adds the cut's age to the last backup in the job's result, and a finding if a needed cut is
// missing or older than the backup. For a restore without --latest, a missing cut is a loss.
void report_cut(Job& job, const ChosenCut& chosen);
// Calls choose_cut() and report_cut(), for a command that changes nothing.
rt::Task<> look_at_cut(Job* job, const wire::TierBackup* backup);

// Adds a finding for each topic that the job leaves out, although it shares transactions with a
// topic that the job restores.
void report_omitted_txn_topics(Job& job, const wire::Cut& cut, const wire::TierBackup& backup);

}  // namespace moldau::backup
