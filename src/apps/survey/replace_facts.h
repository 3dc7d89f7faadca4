// What `check --replace` asks a cluster of Apache Kafka. Plain values, so that the rules need no
// cluster.
#pragma once

#include <string>
#include <vector>

#include "survey/check_facts.h"

namespace moldau::survey {

struct ReplaceFacts {
  CheckFacts check;  // without groups, transactions, links and health
  base::BrokerId active_controller = base::kNoBroker;
  std::vector<std::string> metrics_subscriptions;
};

// What cannot be asked is in `check.not_seen`; an error means that there is no cluster to talk to.
[[nodiscard]] rt::Task<client::ClientResult<ReplaceFacts>> replace_facts(client::Cluster* cluster);

}  // namespace moldau::survey
