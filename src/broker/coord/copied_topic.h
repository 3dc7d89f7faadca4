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
  bool at_rest = false;    // the topic is a mirror, and no promotion has begun
  bool returning = false;  // this cluster wrote the topic before, and is promoting it again
  // Counts the topic's changes of role. It is set only for a topic that was written here and has
  // become a mirror since.
  std::optional<std::int64_t> step;
};

using CopiedTopicReader = CopiedTopic (*)(const config::Values& settings);

}  // namespace moldau::coord
