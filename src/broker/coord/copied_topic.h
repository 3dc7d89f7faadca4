// What a group coordinator has to know of a topic whose offsets a link copies from another cluster.
// The feature reads it from the topic's settings. Values; any loop.
#pragma once

#include <cstdint>
#include <optional>

#include "config/value.h"

namespace moldau::coord {

struct CopiedTopic {
  enum class Takes : std::uint8_t { kAnyCopy, kLastCopy, kNoCopy };

  Takes takes = Takes::kAnyCopy;
  bool read_only = false;
  bool at_rest = false;    // it is a mirror, and no promotion has begun
  bool returning = false;  // it was written here before, and is being promoted again
  // Counts the changes of role of a topic that was written here and has become a mirror since.
  std::optional<std::int64_t> step;
};

using CopiedTopicReader = CopiedTopic (*)(const config::Values& settings);

}  // namespace moldau::coord
