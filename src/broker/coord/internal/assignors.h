// The assignors of the consumer protocol: which member shall have which partitions. Pure functions;
// any loop. Sources: KIP-848; UniformAssignor.java, RangeAssignor.java (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/ids.h"
#include "coord/internal/consumer_record.h"

namespace moldau::coord {

struct AssignorInput {
  struct Topic {
    base::TopicId id;
    std::size_t partitions = 0;
  };
  struct Member {
    std::size_t interest = 0;          // in `interests`
    const Places* previous = nullptr;  // its target so far
  };

  std::vector<Topic> topics;  // ascending by id
  // Sets of places in `topics`. Members that subscribe alike share one.
  std::vector<std::vector<std::size_t>> interests;
  std::vector<Member> members;
};

// Both return the partitions of each member. Every partition of a topic that some member
// subscribes to goes to exactly one that does.

// Members keep what they have, but for moves that even their numbers out: in the end none could
// give a partition to one that has two fewer. If all subscribe alike, no fewer moves would do.
[[nodiscard]] std::vector<Places> assign_uniformly(const AssignorInput& input);
// Each topic is cut into ranges for its subscribers, in their order. So partition N of topics of
// one size and the same subscribers goes to the same member.
[[nodiscard]] std::vector<Places> assign_ranges(const AssignorInput& input);

}  // namespace moldau::coord
