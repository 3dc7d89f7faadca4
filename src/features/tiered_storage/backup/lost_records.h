// Finds, for `moldau tier check`, the placeholder batches that stand where damaged records were. It
// searches a leader's disk, and the objects that were uploaded from one.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "backup/copies.h"
#include "backup/job.h"
#include "backup/reports.h"
#include "storage/remote_part.h"

namespace moldau::backup {

using Holes = std::vector<wire::ReportTierResponse::Hole>;

// Appends the offset ranges of the placeholders from `from` on, up to kFindingsMax ranges in all.
// Any loop.
void add_holes(const base::SharedBytes& batches, base::Offset from, Holes& holes);
// Adds a finding that fails the command for each range. Loop 0.
void report_holes(Job& job, const std::string& partition, const Holes& holes);

// Handles the request on a replica: it reads the next part of the log from the disk, or schedules
// the repair of a range that the store has lost. Call it on the shard's loop.
rt::Task<wire::ReportTierResponse> scan_log(broker::ApiContext* shard,
                                            wire::ReportTierRequest request);

// Asks each replica to upload the range again if its disk has it. Returns the replicas' local log
// start offsets, with kNoOffset for a replica that reports none. Loop 0.
rt::Task<std::map<base::BrokerId, base::Offset>> report_loss(Job* job, base::TopicIdPartition id,
                                                             storage::OffsetRange range);

// Has the leader scan its disk from `from` to the end offset in the goal's report, while
// `bytes_left` lasts, and reports the placeholders. Loop 0.
rt::Task<> check_uncopied(Job* job, base::TopicIdPartition id, const Goal* goal, base::Offset from,
                          std::int64_t* bytes_left);

}  // namespace moldau::backup
