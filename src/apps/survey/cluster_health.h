// What keeps `moldau cluster` from saying "healthy", beside partitions and brokers that are down:
// the findings of `check` that a failure or an unfinished recipe leaves in the quorum and on disks.
#pragma once

#include "survey/check_facts.h"
#include "survey/finding.h"

namespace moldau::survey {

// Pure. The most urgent first.
[[nodiscard]] Findings health_findings(const CheckFacts& facts);

// Adds what these findings need, after `facts->cluster` and the quorum are there.
rt::Task<> add_health_facts(client::Cluster* cluster, CheckFacts* facts);

}  // namespace moldau::survey
