// What the loss of one more node would do to a cluster as it is now.
#pragma once

#include <string>
#include <vector>

#include "survey/check_facts.h"
#include "survey/min_isr.h"

namespace moldau::survey {

struct NodeLossRisk {
  std::string what;
  std::string fix;
};

struct NodeLoss {
  std::vector<NodeLossRisk> risks;
  std::vector<std::string> not_seen;
  std::size_t nodes = 0;  // brokers and voters
};

// Pure. An empty `voters`, and the minimum of a topic that `min_isrs` lacks, are not judged.
[[nodiscard]] NodeLoss judge_node_loss(const ClusterFacts& cluster, const MinIsrs& min_isrs,
                                       const std::vector<VoterFacts>& voters);

// Waits only briefly for the quorum, which may have no leader.
[[nodiscard]] rt::Task<NodeLoss> read_node_loss(client::Cluster* cluster,
                                                const ClusterFacts* facts);
// The same for `facts->cluster`. It adds the quorum and the minimums to the facts.
[[nodiscard]] rt::Task<NodeLoss> read_node_loss(client::Cluster* cluster, CheckFacts* facts);

}  // namespace moldau::survey
