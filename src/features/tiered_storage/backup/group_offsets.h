// The group coordinators' side of backups and restores. It checks no ACL of a group or a topic,
// because a backup must not depend on what the brokers' principal may see. Call it on the shard's
// loop.
#pragma once

#include "apis/api_context.h"
#include "base/bytes.h"
#include "rt/task.h"
#include "wire/report_tier_response.h"

namespace moldau::backup {

// Returns the groups and offsets of one partition of __consumer_offsets, which this broker must
// lead.
rt::Task<wire::ReportTierResponse> read_groups(broker::ApiContext* shard,
                                               base::PartitionIndex index);

// Commits those offsets of an encoded wire::TierGroups for which the groups have no offset yet.
// The response has one error code for each group. If a group keeps offsets that differ from the
// requested ones, the response's `groups` has the first of them.
rt::Task<wire::ReportTierResponse> fill_groups(broker::ApiContext* shard, base::SharedBytes groups);

}  // namespace moldau::backup
