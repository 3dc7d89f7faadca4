// What keeps `moldau cluster` from saying "healthy", apart from partitions and brokers that are
// down. These are the findings of `moldau check` that a failure or an unfinished operating
// procedure leaves in the quorum and on disks.
#pragma once

#include "survey/check_facts.h"
#include "survey/finding.h"

namespace moldau::survey {

// Returns those findings, the most urgent first. Pure.
[[nodiscard]] Findings health_findings(const CheckFacts& facts);

// Fetches the facts that health_findings() needs. `facts->cluster` and the quorum's facts must be
// filled in already.
rt::Task<> add_health_facts(client::Cluster* cluster, CheckFacts* facts);

}  // namespace moldau::survey
