// Orphans are objects in the store that no manifest names. A restore from the rescue folder
// CLUSTER-ID.rescued first copies into that folder the records that only the cluster's orphans
// have. This needs no leader, so it works for a cluster that is lost. Loop 0.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "backup/job.h"

namespace moldau::backup {

// Copies the records of the orphans (objects that no manifest names) to the folder
// CLUSTER-ID.rescued. It does nothing for a restore from another folder, or of named topics.
rt::Task<Outcome<void>> gather_orphans(Job* job);
// Copies the records of one partition's orphans to this cluster's rescue folder, whatever the job's
// request is.
rt::Task<Outcome<void>> gather_own_orphans(Job* job, base::TopicIdPartition id);

// Loads a manifest, and returns an empty one in place of a damaged one. The result keeps the
// damaged object's version, so that a commit can replace it.
rt::Task<objects::Result<tiering::Stored>> load_unless_damaged(Job* job,
                                                               const tiering::Archive* archive);
[[nodiscard]] inline bool is_lost(const tier::Manifest& manifest) { return manifest.sequence == 0; }
// Returns the partition's segments in the store that the manifest does not name. They include those
// that were listed in a page of the manifest that is lost.
rt::Task<objects::Result<std::vector<tier::ObjectId>>> unnamed_segments(
    const tiering::Archive* archive, tier::Manifest manifest);

// Returns a clause with the command that restores the orphans' records.
[[nodiscard]] std::string how_to_restore_orphans(std::string_view cluster_id);

}  // namespace moldau::backup
