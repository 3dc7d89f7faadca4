// A restore from CLUSTER-ID.rescued first copies into that folder the records that only orphans of
// that cluster have. This needs no leader, so it works for a cluster that is lost. Loop 0.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "backup/job.h"

namespace moldau::backup {

// Does nothing for a restore from another folder, or of named topics.
rt::Task<Outcome<void>> gather_orphans(Job* job);
// The same for one partition of this cluster, whatever the request is.
rt::Task<Outcome<void>> gather_own_orphans(Job* job, base::TopicIdPartition id);

// A damaged manifest names nothing, like an absent one. It keeps its version, to be replaced.
rt::Task<objects::Result<tiering::Stored>> load_unless_damaged(Job* job,
                                                               const tiering::Archive* archive);
[[nodiscard]] inline bool is_lost(const tier::Manifest& manifest) { return manifest.sequence == 0; }
// The segments of a page that is lost are orphans too.
rt::Task<objects::Result<std::vector<tier::ObjectId>>> unnamed_segments(
    const tiering::Archive* archive, tier::Manifest manifest);

// A clause with the command.
[[nodiscard]] std::string how_to_restore_orphans(std::string_view cluster_id);

}  // namespace moldau::backup
