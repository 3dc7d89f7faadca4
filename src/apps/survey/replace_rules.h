// Rules of `check --replace`: what stands in the way of replacing the nodes of Apache Kafka one by
// one, and in which order to do it. Pure.
#pragma once

#include <string>
#include <vector>

#include "survey/finding.h"
#include "survey/replace_facts.h"

namespace moldau::survey {

struct ReplaceStep {
  base::BrokerId node;
  bool broker = false;
  bool voter = false;
  bool active_controller = false;
  bool done = false;  // it runs Moldau; known only of brokers
};

struct ReplaceVerdict {
  Findings findings;
  std::vector<std::string> not_checked;  // what no request shows
  std::vector<ReplaceStep> order;
};

[[nodiscard]] bool uses_zookeeper(const ClusterFacts& cluster);

[[nodiscard]] ReplaceVerdict judge_replacement(const ReplaceFacts& facts);

// The settings of one node of Apache Kafka, from its file or as it tells them. Passwords and login
// modules are not judged, for Kafka hides them. The findings have no `where`.
[[nodiscard]] Findings check_kafka_settings(config::Properties settings);

}  // namespace moldau::survey
