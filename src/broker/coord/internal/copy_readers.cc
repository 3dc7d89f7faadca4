// Only copied offsets have a reading, so the first commit here ends the doubt.
#include "coord/internal/copy_readers.h"

#include <iterator>
#include <utility>

#include "base/hash.h"
#include "coord/group_partition.h"
#include "coord/internal/present_topic.h"

namespace moldau::coord {
namespace {

constexpr std::size_t kDoubtBits = 65'521;  // a prime, so that all of the hash counts

std::size_t doubt_bit(const base::GroupId& group, const base::TopicPartition& partition) {
  base::Fnv64 hash;
  hash.add(group.view());
  hash.add(partition.partition.value());
  hash.add(partition.topic.view());
  return hash.value() % kDoubtBits;
}

// The topic of offsets comes with the first request for a coordinator, often after the mirrors.
bool is_first_coordinator(const metadata::Image& image, const base::GroupId& group) {
  const metadata::Topic* topic = image.topic(std::string_view("__consumer_offsets"));
  if (topic == nullptr || topic->partitions.empty()) return false;
  const metadata::Partition* own = topic->partitions.find(
      partition_of_group(group, static_cast<std::int32_t>(topic->partitions.size())));
  return own != nullptr && own->leader_epoch == base::LeaderEpoch(0);
}

std::optional<base::Offset> copied_offset(const Shard& shard, const base::GroupId& group,
                                          const base::TopicName& topic,
                                          base::PartitionIndex partition) {
  const CommittedOffset* offset = present_offset(shard, group, topic, partition);
  if (offset == nullptr || !offset->copied) return std::nullopt;
  return offset->offset;
}

}  // namespace

void CopyReaders::begin(const DurableState& durable, const metadata::Image& image) {
  older_topics_ = image.topic_names();
  loaded_groups_ = !durable.groups().empty();
}

void CopyReaders::doubt(const base::GroupId& group, const base::TopicPartition& partition) {
  doubted_.resize(kDoubtBits);
  doubted_[doubt_bit(group, partition)] = true;
}

bool CopyReaders::knows_all_readers(const metadata::Image& image, const base::GroupId& group,
                                    const base::TopicPartition& partition) const {
  if (!doubted_.empty() && doubted_[doubt_bit(group, partition)]) return false;
  return !older_topics_.contains(partition.topic.value()) ||
         (!loaded_groups_ && is_first_coordinator(image, group));
}

CopyReaders::Reading& CopyReaders::reading(const Shard& shard, const base::GroupId& group,
                                           const base::TopicPartition& partition) {
  if (room_ == 0) {
    for (auto at = readings_.begin(); at != readings_.end();) {
      std::erase_if(at->second, [&](const auto& one) {
        return !copied_offset(shard, at->first, one.first.topic, one.first.partition);
      });
      room_ += at->second.size();
      at = at->second.empty() ? readings_.erase(at) : std::next(at);
    }
  } else {
    --room_;
  }
  return readings_[group][partition];
}

void CopyReaders::fetched(const Shard& shard, const OffsetFetchRequestGroup& request) {
  if (!request.topics) return;
  for (const auto& topic : *request.topics) {
    // A job may also start before the link has created the mirror.
    const bool replaceable = shard.image->topic(topic.name.view()) == nullptr ||
                             shard.copied(topic.name.view()).read_only;
    for (const base::PartitionIndex index : topic.partition_indexes) {
      const auto copy = copied_offset(shard, request.group_id, topic.name, index);
      if (!copy && replaceable) doubt(request.group_id, {topic.name, index});
      if (!copy) continue;
      Reading& one = reading(shard, request.group_id, {topic.name, index});
      if (one.served && one.served != copy && one.aborted_at != copy) one.differed = true;
      one.served = copy;
    }
  }
}

bool CopyReaders::admit(const Shard& shard, const wire::TxnOffsetCommitRequest& request) {
  bool admitted = true;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      const base::PartitionIndex index = partition.partition_index;
      const auto copy = copied_offset(shard, request.group_id, topic.name, index);
      // A job that commits at a mirror works beside the source's job, and does not take over.
      if (!copy || shard.copied(topic.name.view()).at_rest) continue;
      Reading& one = reading(shard, request.group_id, {topic.name, index});
      // A job that restarts under a new transactional id leaves its transaction to the timeout.
      if (one.refusal && one.refusal->producer != request.producer_id) {
        one = {.served = one.served, .aborted_at = one.refusal->copy};
      }
      // A job that has read an older offset must read again. One that reads none only aborts.
      const bool current = (one.served ? one.served : one.aborted_at) == copy;
      const bool trusted = one.aborted_at == copy ||
                           knows_all_readers(*shard.image, request.group_id, {topic.name, index});
      if (current && trusted && !one.differed && !one.refusal) continue;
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
