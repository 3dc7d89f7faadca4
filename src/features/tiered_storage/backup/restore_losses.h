// Finds what a restore would lose beyond the usual lag of the store. Such a loss makes the restore
// fail unless --accept-loss is given, and before its first change where the store shows it. Loop 0.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>

#include "backup/job.h"
#include "backup/old_cluster.h"
#include "backup/restore.h"

namespace moldau::backup {

// Adds a finding that makes the command fail unless the request accepts losses.
void name_loss(Job& job, std::string_view kind, std::string subject, std::string text);

// Looks for losses in the topics that this cluster lacks, and changes nothing. Returns false if the
// job has named a loss so far that the request does not accept.
rt::Task<bool> check_losses(Job* job, const OldCluster* old);

// Names the groups that skip records of these topics.
void name_skipped_records(Job& job, const OldCluster& old, const RestoredTopics& topics);
// Names and returns the groups that have read in these topics, and whose state was not tiered.
std::set<base::GroupId> name_lost_state(Job& job, const OldCluster& old,
                                        const RestoredTopics& topics);

// Returns where the retention of a topic with these settings is about to make the partition start.
rt::Task<base::Offset> start_after_retention(Job* job, std::string prefix,
                                             const tier::Manifest* manifest,
                                             const config::Values* settings);
// Returns the first offset that a reader of the restored partition can rely on.
[[nodiscard]] base::Offset start_of(const RestoredTopic& topic, std::size_t partition);

}  // namespace moldau::backup
