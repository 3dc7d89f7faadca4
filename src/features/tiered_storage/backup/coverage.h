// Checks for `moldau tier check` that each offset of a partition is on its leader's disk or in its
// manifest, and that a restore would accept the topic. Each fault makes the command fail. Loop 0.
#pragma once

#include <optional>

#include "backup/copies.h"
#include "backup/job.h"
#include "tier/manifest.h"

namespace moldau::backup {

// Asks the partitions' leaders for their offsets, and stores each report in Goal::last. A leader
// deletes local segments only if the store has them, so a manifest that is read afterwards must
// reach the local log start offset in the report.
rt::Task<> collect_leader_reports(Job* job, Goals* goals);

// Returns a finding if the manifest of one of this cluster's partitions falls short of the leader's
// offsets in Goal::last. See find_shortfall() in shortfall.h.
[[nodiscard]] std::optional<wire::ManageTierResponse::Finding> shortfall_of(
    const Job& job, const Goal& goal, const tiering::Stored& stored);

// Returns whether gaps between offsets are normal in this partition: compaction leaves gaps, and a
// mirror topic has those of its source.
[[nodiscard]] bool has_gaps_by_design(const Job& job, const tier::Manifest& manifest);

void check_restorable(Job& job, const Goals& partitions);

}  // namespace moldau::backup
