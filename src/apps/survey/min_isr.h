// Reads what a commit needs of many topics, without their other configs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/cluster.h"
#include "metadata/can_commit.h"

namespace moldau::survey {

inline constexpr const char* kMinIsrKey = "min.insync.replicas";

struct MinIsr {
  std::size_t value = 1;
  bool own = false;  // set on the topic, and not inherited from the brokers
  std::int32_t racks = 1;
  bool own_racks = false;
  std::int32_t regions = 1;
  bool own_regions = false;
  std::string residency = {};  // It limits which minimum the topic can meet.

  [[nodiscard]] static std::vector<std::string> keys();
  // Passes over other keys.
  void take(std::string_view key, const std::string& text, bool is_own);
  [[nodiscard]] metadata::Minimum minimum() const {
    return {static_cast<std::int32_t>(value), racks, regions};
  }
};
using MinIsrs = std::map<base::TopicName, MinIsr>;

// A topic that was deleted meanwhile is left out.
[[nodiscard]] rt::Task<client::ClientResult<MinIsrs>> read_min_isrs(
    client::Cluster* cluster, std::set<base::TopicName> topics);

}  // namespace moldau::survey
