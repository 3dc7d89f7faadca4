// moldau check --replace: what stands in the way of replacing the nodes of Apache Kafka.
#pragma once

#include <string>
#include <vector>

#include "client/cluster.h"

namespace moldau::cmd {

struct ReplaceCheck {
  std::vector<std::string> files;  // of nodes, beside what the cluster tells
  bool json = false;
  bool brief = false;
};

// The exit code.
[[nodiscard]] rt::Task<int> check_replacement(client::Cluster* cluster, ReplaceCheck options);

}  // namespace moldau::cmd
