// Which partitions of a share group have state with the share coordinators. Plain values; any loop.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/ids.h"

namespace moldau::coord {

using PartitionList = std::vector<base::PartitionIndex>;  // ascending

struct ShareTopic {
  base::TopicName name;
  PartitionList initializing;  // they may have state, and are not assigned
  PartitionList initialized;
  bool deleting = false;  // any partition may still have state
  // The topic had so many partitions when a reset brought only some of them into the group. The
  // others are not added ones. 0 when they all have state.
  std::int32_t first_partitions = 0;
  // The topic was created while the group subscribed to its name, and has no state yet.
  bool is_new = false;

  [[nodiscard]] bool has(base::PartitionIndex partition) const {
    return std::ranges::binary_search(initialized, partition);
  }
  friend bool operator==(const ShareTopic&, const ShareTopic&) = default;
};
using ShareTopics = std::map<base::TopicId, ShareTopic>;

inline void add_partitions(PartitionList& to, const PartitionList& more) {
  to.insert(to.end(), more.begin(), more.end());
  std::ranges::sort(to);
  const auto repeats = std::ranges::unique(to);
  to.erase(repeats.begin(), repeats.end());
}

// What they count against moldau.groups.bytes.
[[nodiscard]] inline std::size_t charged_bytes(const ShareTopics& topics) {
  constexpr std::size_t kTopicBytes = 192;
  constexpr std::size_t kPartitionBytes = 8;
  std::size_t bytes = 0;
  for (const auto& [id, topic] : topics) {
    bytes += kTopicBytes + topic.name.view().size() +
             kPartitionBytes * (topic.initializing.size() + topic.initialized.size());
  }
  return bytes;
}

}  // namespace moldau::coord
