// The offsets of a partition at which a writer has lost records, as a topic's state has them.
#pragma once

#include <cstddef>

#include "link_state/topic_state.h"

namespace moldau::links {

// All disputes of a partition, and what lies between them.
struct Dispute {
  base::Offset from{0};
  base::Offset upto{0};
  // Of a source that is a fork. What it began with has lower leader epochs, and is disputed too.
  std::int64_t fork_epoch = INT64_MIN;

  [[nodiscard]] base::Offset end() const { return fork_epoch > 0 ? base::Offset(INT64_MAX) : upto; }
  [[nodiscard]] bool touches(const record::BatchHeader& header) const {
    return (header.next_offset() > from && header.base_offset < upto) ||
           header.partition_leader_epoch.value() < fork_epoch;
  }
};

[[nodiscard]] Dispute dispute_of(const TopicState& state, std::size_t partition);
// Adds those of another state, and the one that its promotion has ended in.
void take_disputes(TopicState& next, const TopicState& other);
void add_dispute(TopicState& next, std::size_t partition, Dispute more);

}  // namespace moldau::links
