// For `moldau tier check`: whether each offset of a partition is on its leader's disk or in its
// manifest, and whether a restore would take it. What is wrong becomes an alarm. Loop 0.
#pragma once

#include <optional>

#include "backup/copies.h"
#include "backup/job.h"
#include "tier/manifest.h"

namespace moldau::backup {

// Fills in each goal's last report. A leader frees only what the store has, so a manifest that is
// read afterwards must reach the local start of that report.
rt::Task<> hear_leaders(Job* job, Goals* goals);

// find_shortfall() of a partition of this cluster, by the goal's last report.
[[nodiscard]] std::optional<wire::ManageTierResponse::Finding> shortfall_of(
    const Job& job, const Goal& goal, const tiering::Stored& stored);

// Compaction leaves offsets without records, and a mirror has those of its source.
[[nodiscard]] bool has_gaps_by_design(const Job& job, const tier::Manifest& manifest);

void check_restorable(Job& job, const Goals& partitions);

}  // namespace moldau::backup
