// The steps of `moldau tier restore`. Each step adds only what this cluster lacks, so all can be
// repeated. A step reports what it has left out as findings. Loop 0.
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

// A topic that this restore has created, in this run or an earlier one.
struct RestoredTopic {
  base::TopicId id;
  base::TopicName name;
  std::int32_t partition_count = 0;
  // The restored partitions. Empty unless the topic is tiered.
  std::vector<wire::TierRestoreNote::Partition> partitions;
  // By partition: where retention is about to make it start.
  std::map<std::size_t, base::Offset> expired_before{};
};
// The restored topics, by their ids in the old cluster.
using RestoredTopics = std::map<base::TopicId, RestoredTopic>;

// Creates the old cluster's topics from the store, and waits until their partitions serve.
rt::Task<Outcome<RestoredTopics>> restore_topics(Job* job, const OldCluster* old);
rt::Task<> restore_missing_objects(Job* job, const RestoredTopics* topics);
rt::Task<> restore_offsets(Job* job, const OldCluster* old, const RestoredTopics* topics);
rt::Task<> restore_settings(Job* job, const wire::TierBackup* backup);
rt::Task<> restore_links(Job* job, const wire::TierBackup* backup);
// Restores the ACLs, so that they protect the data that is restored afterwards, and then users and
// quotas. Returns false if the restored data would not be protected as it was in the old cluster.
rt::Task<bool> restore_access(Job* job, const OldCluster* old);
// For a restore with --topic: names it as a loss if this cluster would not enforce the old ACLs.
rt::Task<> check_topic_acls(Job* job, const OldCluster* old);
// For a restore with --topic: restores the ACLs of those topics. Returns false unless all are
// there.
rt::Task<bool> restore_topic_acls(Job* job, const OldCluster* old);
// Restores the ACLs that were held back because they could have taken away the caller's right to
// run the restore again.
rt::Task<> restore_last_acls(Job* job, const wire::TierBackup* backup);

// Has the controller make the changes in this broker's name, and waits until this broker's metadata
// has them.
rt::Task<std::vector<wire::ChangeLinksResponse::Result>> change_cluster(
    Job* job, std::vector<wire::ChangeLinksRequest::Change> changes);

}  // namespace moldau::backup
