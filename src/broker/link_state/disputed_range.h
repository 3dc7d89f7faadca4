// An offset is "disputed" if the cluster that writes a topic has lost the record there and may have
// written another, so that two copies of the topic can hold different records at that offset.
// TopicState (topic_state.h) stores such offsets.
#pragma once

#include <cstddef>

#include "link_state/topic_state.h"

namespace moldau::links {

// One range of a partition, from `from` up to but excluding `upto`. It covers all disputed offsets,
// at which copies of the topic may hold different records, and the offsets between them.
struct Dispute {
  base::Offset from{0};
  base::Offset upto{0};
  // If the source topic is a fork (a topic that was created with another topic's records), this is
  // the first leader epoch of its own writes. Batches with a lower epoch came from that other
  // topic, and count as disputed too, whatever their offsets. It is INT64_MIN unless
  // MergeState::fork_epochs (topic_state.h) has an entry for the source.
  std::int64_t fork_epoch = INT64_MIN;

  [[nodiscard]] base::Offset end() const { return fork_epoch > 0 ? base::Offset(INT64_MAX) : upto; }
  [[nodiscard]] bool touches(const record::BatchHeader& header) const {
    return (header.next_offset() > from && header.base_offset < upto) ||
           header.partition_leader_epoch.value() < fork_epoch;
  }
};

[[nodiscard]] Dispute dispute_of(const TopicState& state, std::size_t partition);
// Adds to `next` the disputed ranges of `other`. If `other` is the state of a mirror that was made
// writable while it had records that its source had lost, the range of those records is added too.
void take_disputes(TopicState& next, const TopicState& other);
// Widens the partition's disputed range in `next` so that it covers `more`.
void add_dispute(TopicState& next, std::size_t partition, Dispute more);

}  // namespace moldau::links
