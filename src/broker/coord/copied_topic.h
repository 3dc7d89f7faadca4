// What a group coordinator has to know of a topic whose committed offsets a cluster link copies
// from another cluster. The link feature derives it from the topic's settings. Values; any loop.
#pragma once

#include <cstdint>
#include <optional>

#include "config/value.h"

namespace moldau::coord {

struct CopiedTopic {
  enum class Takes : std::uint8_t { kAnyCopy, kLastCopy, kNoCopy };

  Takes takes = Takes::kAnyCopy;
  bool read_only = false;
  bool at_rest = false;  // the topic is a mirror, and no switchover or failover has begun
  // True while a switchover or a failover makes the topic writable again in this cluster, which has
  // written it before.
  bool returning = false;
  // A counter that grows when the topic changes its role, for example from mirror to writable
  // (links::TopicState::step). It is set only for a topic that was written in this cluster and has
  // become a mirror since.
  std::optional<std::int64_t> step;
};

using CopiedTopicReader = CopiedTopic (*)(const config::Values& settings);

}  // namespace moldau::coord
