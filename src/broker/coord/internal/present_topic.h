// Offsets are stored under the name of their topic, and count only while that very topic exists.
// Every reader asks here, because a coordinator may fail before it has removed those of a deleted
// topic. The image cannot be too old for that: a predecessor took an offset by an image in which it
// still led, and this coordinator gets the newest image before each request. Pure; one loop.
#pragma once

#include <algorithm>

#include "base/ids.h"
#include "coord/internal/durable_state.h"
#include "coord/internal/shard.h"

namespace moldau::coord {

// Valid until the shard's image changes.
class PresentTopic {
 public:
  PresentTopic(const Shard& shard, const base::TopicName& name)
      : id_(shard.image->topic_names().find(name.view())),
        id_at_load_(shard.topics_at_load ? shard.topics_at_load->find(name.view()) : nullptr) {}

  // Records of older versions have the id zero.
  [[nodiscard]] bool is(const base::TopicId& stored) const {
    const base::TopicId* meant = stored.is_zero() ? id_at_load_ : &stored;
    return id_ != nullptr && meant != nullptr && *meant == *id_;
  }
  // Null unless there is a committed offset of this topic.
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

// The latest state; null when the group has no offset there that counts.
[[nodiscard]] inline const CommittedOffset* present_offset(const Shard& shard,
                                                           const base::GroupId& group,
                                                           const base::TopicName& topic,
                                                           base::PartitionIndex partition) {
  return PresentTopic(shard, topic).committed(shard.durable.offsets(group, topic, partition));
}

}  // namespace moldau::coord
