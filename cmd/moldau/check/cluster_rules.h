// Rules of `check` about a running cluster: partitions, topics, brokers, the quorum, groups. A rule
// is a function and its place in a table. Pure.
#pragma once

#include "cmd/moldau/check/check_facts.h"
#include "cmd/moldau/check/finding.h"

namespace moldau::cmd {

[[nodiscard]] Findings check_topics(const CheckFacts& facts);
// All of them, those about topics too.
[[nodiscard]] Findings check_cluster(const CheckFacts& facts);

}  // namespace moldau::cmd
