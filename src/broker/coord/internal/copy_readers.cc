// Only copied offsets have a reading, so the first commit here ends the doubt.
#include "coord/internal/copy_readers.h"

#include <iterator>
#include <utility>

#include "config/link_settings.h"

namespace moldau::coord {
namespace {

std::optional<base::Offset> copied_offset(const DurableState& durable, const base::GroupId& group,
                                          const base::TopicName& topic,
                                          base::PartitionIndex partition) {
  const PartitionOffsets* offsets = durable.offsets(group, topic, partition);
  if (offsets == nullptr || !offsets->committed || !offsets->committed->copied) return std::nullopt;
  return offsets->committed->offset;
}

// A job that commits there works beside the source's job, and does not take over from it.
bool is_mirror_at_rest(const metadata::Image& image, const base::TopicName& topic) {
  const config::Values& settings = image.configs(metadata::ResourceType::kTopic, topic.view());
  return config::topic_link_of(settings).state == config::LinkState::kMirror;
}

}  // namespace

CopyReaders::Reading& CopyReaders::reading(const DurableState& durable, const base::GroupId& group,
                                           const base::TopicPartition& partition) {
  if (room_ == 0) {
    for (auto at = readings_.begin(); at != readings_.end();) {
      std::erase_if(at->second, [&](const auto& one) {
        return !copied_offset(durable, at->first, one.first.topic, one.first.partition);
      });
      room_ += at->second.size();
      at = at->second.empty() ? readings_.erase(at) : std::next(at);
    }
  } else {
    --room_;
  }
  return readings_[group][partition];
}

void CopyReaders::fetched(const DurableState& durable, const OffsetFetchRequestGroup& request) {
  if (!request.topics) return;
  for (const auto& topic : *request.topics) {
    for (const base::PartitionIndex index : topic.partition_indexes) {
      const auto copy = copied_offset(durable, request.group_id, topic.name, index);
      if (!copy) continue;
      Reading& one = reading(durable, request.group_id, {topic.name, index});
      if (one.served && one.served != copy && one.aborted_at != copy) one.differed = true;
      one.served = copy;
    }
  }
}

bool CopyReaders::admit(const DurableState& durable, const metadata::Image& image,
                        const wire::TxnOffsetCommitRequest& request) {
  bool admitted = true;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      const base::PartitionIndex index = partition.partition_index;
      const auto copy = copied_offset(durable, request.group_id, topic.name, index);
      if (!copy || is_mirror_at_rest(image, topic.name)) continue;
      Reading& one = reading(durable, request.group_id, {topic.name, index});
      // A job that restarts under a new transactional id leaves its transaction to the timeout.
      if (one.refusal && one.refusal->producer != request.producer_id) {
        one = {.served = one.served, .aborted_at = one.refusal->copy};
      }
      // A job that has read an older offset must read again. One that reads none only aborts.
      const bool current = (one.served ? one.served : one.aborted_at) == copy;
      if (current && !one.differed && !one.refusal) continue;
      one.refusal = Refusal{.producer = request.producer_id, .copy = *copy};
      has_refusals_ = true;
      admitted = false;
    }
  }
  return admitted;
}

void CopyReaders::aborted(base::ProducerId producer) {
  if (!std::exchange(has_refusals_, false)) return;
  for (auto& [group, readings] : readings_) {
    for (auto& [partition, one] : readings) {
      if (one.refusal && one.refusal->producer == producer) {
        one = {.served = one.served, .aborted_at = one.refusal->copy};
      }
      if (one.refusal) has_refusals_ = true;
    }
  }
}

}  // namespace moldau::coord
