// For `moldau tier check`: finds the placeholders that damage has left in the place of records,
// on a leader's disk and in the objects that were copied from one.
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

// Appends those from that offset on, up to kFindingsMax in all. Any loop.
void add_holes(const base::SharedBytes& batches, base::Offset from, Holes& holes);
// Loop 0. An alarm for each.
void tell_holes(Job& job, const std::string& partition, const Holes& holes);

// The replica's side, on the shard's loop: reads the next part of the log from the disk, or notes a
// range that the store has lost.
rt::Task<wire::ReportTierResponse> scan_log(broker::ApiContext* shard,
                                            wire::ReportTierRequest request);

// Loop 0. Asks each replica to write the range again, if its disk has it. Yields their local
// starts, with kNoOffset for a replica that tells none.
rt::Task<std::map<base::BrokerId, base::Offset>> report_loss(Job* job, base::TopicIdPartition id,
                                                             storage::OffsetRange range);

// Loop 0. Has the leader read up to the end in the goal's report, while `bytes_left` lasts.
rt::Task<> check_uncopied(Job* job, base::TopicIdPartition id, const Goal* goal, base::Offset from,
                          std::int64_t* bytes_left);

}  // namespace moldau::backup
