// Committed offsets are stored under the name of their topic, but count only while the topic with
// the same id exists. Every reader of offsets checks that here, because a coordinator may fail
// before it has removed the offsets of a deleted topic. The metadata image cannot be too old for
// the check: the previous coordinator accepted an offset under an image in which it still led, and
// this coordinator gets the newest image before each request. Pure; one loop.
#pragma once

#include <algorithm>

#include "base/ids.h"
#include "coord/internal/durable_state.h"
#include "coord/internal/shard.h"

namespace moldau::coord {

// The topic that currently has a given name. The object is valid until the shard's image changes.
class PresentTopic {
 public:
  PresentTopic(const Shard& shard, const base::TopicName& name)
      : id_(shard.image->topic_names().find(name.view())),
        id_at_load_(shard.topics_at_load ? shard.topics_at_load->find(name.view()) : nullptr) {}

  // Whether a stored topic id is this topic's. Records of older versions have the id zero, which
  // stands for the topic that had the name when the coordinator loaded its log.
  [[nodiscard]] bool is(const base::TopicId& stored) const {
    const base::TopicId* meant = stored.is_zero() ? id_at_load_ : &stored;
    return id_ != nullptr && meant != nullptr && *meant == *id_;
  }
  // Returns the committed offset in `offsets`, or null if there is none or it belongs to an earlier
  // topic of the same name.
  [[nodiscard]] const CommittedOffset* committed(const PartitionOffsets* offsets) const {
    const bool counts =
        offsets != nullptr && offsets->committed && is(offsets->committed->topic_id);
    return counts ? &*offsets->committed : nullptr;
  }
  [[nodiscard]] bool in_transaction(const PartitionOffsets& offsets) const {
    return std::ranges::any_of(offsets.transactional,
                               [&](const auto& open) { return is(open.offset.topic_id); });
  }

 private:
  const base::TopicId* id_;
  const base::TopicId* id_at_load_;
};

// Returns the group's latest committed offset for the partition, or null if it has none for the
// topic that currently has this name.
[[nodiscard]] inline const CommittedOffset* present_offset(const Shard& shard,
                                                           const base::GroupId& group,
                                                           const base::TopicName& topic,
                                                           base::PartitionIndex partition) {
  return PresentTopic(shard, topic).committed(shard.durable.offsets(group, topic, partition));
}

}  // namespace moldau::coord
