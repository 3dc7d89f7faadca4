// Finds the reasons for which `moldau cluster` does not say "healthy", apart from partitions and
// brokers that are down. They are those findings of `moldau check` about the quorum and the disks
// that a failure or an unfinished operating procedure leaves behind.
#pragma once

#include "survey/check_facts.h"
#include "survey/finding.h"

namespace moldau::survey {

// Returns the findings about the quorum and the disks that make the cluster unhealthy, the most
// urgent first. Pure.
[[nodiscard]] Findings health_findings(const CheckFacts& facts);
// A rolling restart waits for "healthy", so what only blocks balancing does not end it.
[[nodiscard]] bool ends_health(const Findings& findings);

// Fetches the facts that health_findings() needs. `facts->cluster` and the quorum's facts must be
// filled in already.
rt::Task<> add_health_facts(client::Cluster* cluster, CheckFacts* facts);

}  // namespace moldau::survey
