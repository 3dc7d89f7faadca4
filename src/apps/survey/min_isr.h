// Reads min.insync.replicas of many topics, without their other configs.
#pragma once

#include <cstddef>
#include <map>
#include <set>

#include "client/cluster.h"

namespace moldau::survey {

inline constexpr const char* kMinIsrKey = "min.insync.replicas";

struct MinIsr {
  std::size_t value = 1;
  bool own = false;  // set on the topic, and not inherited from the brokers
};
using MinIsrs = std::map<base::TopicName, MinIsr>;

// A topic that was deleted meanwhile is left out.
[[nodiscard]] rt::Task<client::ClientResult<MinIsrs>> read_min_isrs(
    client::Cluster* cluster, std::set<base::TopicName> topics);

}  // namespace moldau::survey
