// The coordinators' side of backups and restores. It asks no ACL of a group or a topic: a backup
// must not depend on what the brokers' principal may see. On the shard's loop.
#pragma once

#include "apis/api_context.h"
#include "base/bytes.h"
#include "rt/task.h"
#include "wire/report_tier_response.h"

namespace moldau::backup {

// The groups of one partition of __consumer_offsets, which this broker must lead.
rt::Task<wire::ReportTierResponse> read_groups(broker::ApiContext* shard,
                                               base::PartitionIndex index);

// Commits those of the offsets in a wire::TierGroups that their groups lack. One error a group.
// A copy of the disks also commits those that are higher than its own.
// The response's `groups` has, for each group that keeps another offset, the first of these.
rt::Task<wire::ReportTierResponse> fill_groups(broker::ApiContext* shard, base::SharedBytes groups);

}  // namespace moldau::backup
