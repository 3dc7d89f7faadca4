// A restore from CLUSTER-ID.rescued first copies into that folder the records that only orphans of
// that cluster have. This needs no leader, so it works for a cluster that is lost. Loop 0.
#pragma once

#include <string>
#include <string_view>

#include "backup/job.h"

namespace moldau::backup {

// Does nothing for a restore from another folder, or of named topics.
rt::Task<Outcome<void>> gather_orphans(Job* job);
// The same for this cluster's orphans, whatever the request is.
rt::Task<Outcome<void>> gather_own_orphans(Job* job);

// A clause with the command.
[[nodiscard]] std::string how_to_restore_orphans(std::string_view cluster_id);

}  // namespace moldau::backup
