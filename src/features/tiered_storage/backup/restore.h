// The steps of `moldau tier restore`. Each adds only what this cluster lacks, so all can be
// repeated, and says in findings what it has left out. Loop 0.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "backup/job.h"
#include "backup/old_cluster.h"
#include "wire/change_links_request.h"
#include "wire/change_links_response.h"
#include "wire/tier_restore_note.h"

namespace moldau::backup {

// A topic that this restore has made, in this run or an earlier one.
struct RestoredTopic {
  base::TopicId id;
  base::TopicName name;
  std::int32_t partition_count = 0;
  // Empty unless it is tiered.
  std::vector<wire::TierRestoreNote::Partition> partitions;
};
// By the ids in the old cluster.
using RestoredTopics = std::map<base::TopicId, RestoredTopic>;

// Returns when they serve.
rt::Task<Outcome<RestoredTopics>> restore_topics(Job* job, const OldCluster* old);
rt::Task<> restore_missing_objects(Job* job, const RestoredTopics* topics);
rt::Task<> restore_offsets(Job* job, const OldCluster* old, const RestoredTopics* topics);
// The same in a copy of the disks, whose groups have older offsets: for those that commit in
// transactions, or for `all`. False when one of the former stays behind.
rt::Task<bool> raise_offsets(Job* job, const OldCluster* old, const RestoredTopics* topics,
                             bool all);
rt::Task<> restore_settings(Job* job, const wire::TierBackup* backup);
rt::Task<> restore_links(Job* job, const wire::TierBackup* backup);
// The ACLs that guard what is restored next, then users and quotas. False when that would not be
// guarded as it was.
rt::Task<bool> restore_access(Job* job, const OldCluster* old);
// The ACLs that would have taken the caller's right to run the restore again.
rt::Task<> restore_last_acls(Job* job, const wire::TierBackup* backup);

// Has the controller make a change in this broker's name. This broker's metadata has it then.
rt::Task<std::vector<wire::ChangeLinksResponse::Result>> change_cluster(
    Job* job, std::vector<wire::ChangeLinksRequest::Change> changes);

}  // namespace moldau::backup
