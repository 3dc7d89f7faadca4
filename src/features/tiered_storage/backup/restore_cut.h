// Finds the cut at which a restore ends, and tells the operator of it. Loop 0.
#pragma once

#include <optional>
#include <string>

#include "backup/job.h"
#include "wire/cut.h"
#include "wire/tier_backup.h"

namespace moldau::backup {

struct ChosenCut {
  std::optional<wire::Cut> cut;
  bool matters = false;   // the cluster had transactions
  std::string held_back;  // a clause: why there is none, or none as new as the backup
};

// The newest of the backup's cuts that the manifests reach. The topics of the job play no part, so
// topics that are restored one by one end at the same cut.
rt::Task<Outcome<ChosenCut>> choose_cut(Job* job, const wire::TierBackup* backup);

// Completes the last of the result's backups.
void tell_cut(Job& job, const ChosenCut& chosen);
// Both steps, for a command that only looks.
rt::Task<> look_at_cut(Job* job, const wire::TierBackup* backup);

// Names the topics that the job leaves out, although transactions tie them to its own.
void tell_tied_topics(Job& job, const wire::Cut& cut, const wire::TierBackup& backup);

}  // namespace moldau::backup
