// Disputed offsets are those at which a topic's writer lost records and may have written others, so
// that two copies can hold different records at one offset. A topic's state stores them.
#pragma once

#include <cstddef>

#include "link_state/topic_state.h"

namespace moldau::links {

// One range of a partition, from `from` up to but excluding `upto`, that covers all its disputed
// offsets and the offsets between them.
struct Dispute {
  base::Offset from{0};
  base::Offset upto{0};
  // If the source topic is a fork, this is its first own leader epoch. The batches that the fork
  // started with have lower epochs, and are disputed too. It is INT64_MIN unless
  // the merge's `fork_epochs` (topic_state.h) has an entry for the source.
  std::int64_t fork_epoch = INT64_MIN;

  [[nodiscard]] base::Offset end() const { return fork_epoch > 0 ? base::Offset(INT64_MAX) : upto; }
  [[nodiscard]] bool touches(const record::BatchHeader& header) const {
    return (header.next_offset() > from && header.base_offset < upto) ||
           header.partition_leader_epoch.value() < fork_epoch;
  }
};

[[nodiscard]] Dispute dispute_of(const TopicState& state, std::size_t partition);
// Adds to `next` the disputed ranges of `other`. If `other` was promoted while it had records that
// its source had lost, their range is added too.
void take_disputes(TopicState& next, const TopicState& other);
// Widens the partition's disputed range in `next` so that it covers `more`.
void add_dispute(TopicState& next, std::size_t partition, Dispute more);

}  // namespace moldau::links
