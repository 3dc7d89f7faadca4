#include "coord/internal/durable_state.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "base/hash.h"
#include "coord/internal/idle_times.h"
#include "coord/internal/memory.h"
#include "wire/copied_offsets.h"
#include "wire/group_tags.h"

namespace moldau::coord {
namespace {

// Of a copy whose original a transaction has committed.
constexpr base::ProducerId kProducerAtSource{-2};

CommittedOffset offset_of(const wire::OffsetCommitValue& value, std::uint64_t order) {
  return {.offset = value.offset,
          .leader_epoch = value.leader_epoch,
          .copied = wire::marks_copied_offsets(value.unknown_tags),
          .unconfirmed = std::ranges::count(value.unknown_tags, wire::kUnconfirmedCommitTag,
                                            &wire::UnknownTag::tag) > 0,
          .metadata = value.metadata,
          .commit_timestamp = value.commit_timestamp,
          .expire_timestamp = value.expire_timestamp,
          .topic_id = value.topic_id,
          .order = order};
}

auto of_producer(base::ProducerId producer_id) {
  return [producer_id](const TransactionalOffset& of) { return of.producer_id == producer_id; };
}

void add(base::Fnv64& digest, const CommittedOffset& offset) {
  digest.add(offset.offset.value());
  digest.add(offset.leader_epoch.value());
  if (offset.copied) digest.add(1);
  digest.add(offset.metadata);
  digest.add(offset.commit_timestamp.value());
  digest.add(offset.expire_timestamp.value());
  digest.add(offset.topic_id.value().msb);
  digest.add(offset.topic_id.value().lsb);
}

void add(base::Fnv64& digest, const StoredGroup& group) {
  digest.add(static_cast<int>(group.type));
  if (group.metadata == nullptr) return;
  const wire::GroupMetadataValue& value = *group.metadata;
  digest.add(value.protocol_type);
  digest.add(value.generation);
  digest.add(value.protocol.value_or(""));
  digest.add(value.leader.value_or(""));
  digest.add(value.current_state_timestamp.value());
  for (const auto& member : value.members) {
    for (const auto* text : {&member.member_id, &member.client_id, &member.client_host}) {
      digest.add(*text);
    }
    digest.add(member.group_instance_id.value_or(""));
    digest.add(member.rebalance_timeout.count());
    digest.add(member.session_timeout.count());
    digest.add(member.subscription.span());
    digest.add(member.assignment.span());
  }
}

bool is_committed(const PartitionOffsets* offsets) {
  return offsets != nullptr && offsets->committed.has_value();
}

std::size_t stored_bytes(const base::TopicName& topic, const PartitionOffsets* offsets) {
  if (offsets == nullptr || (!offsets->committed && offsets->transactional.empty())) return 0;
  std::size_t bytes =
      topic.view().size() +
      (offsets->committed ? kOffsetOverheadBytes + offsets->committed->metadata.size() : 0);
  for (const auto& open : offsets->transactional) {
    bytes += kOffsetOverheadBytes + open.offset.metadata.size();
  }
  return bytes;
}

std::size_t stored_bytes(const DurableState::Groups::value_type& group) {
  const StoredGroup* stored = group.second.group.latest();
  if (stored == nullptr) return 0;
  std::size_t bytes = kGroupOverheadBytes + kCopiesOfGroupId * group.first.view().size();
  if (stored->metadata == nullptr) return bytes;
  bytes += 2 * stored->metadata->protocol_type.size();
  for (const auto& member : stored->metadata->members) {
    bytes += kMemberOverheadBytes + member.member_id.size() + member.client_id.size() +
             member.subscription.size() + member.assignment.size();
  }
  return bytes;
}

}  // namespace

const ConsumerGroup& GroupEntry::consumer_state() const {
  static const ConsumerGroup kWithoutRecords;
  return consumers == nullptr ? kWithoutRecords : *consumers;
}

const StreamsGroup& GroupEntry::streams_state() const {
  static const StreamsGroup kWithoutRecords;
  return streams == nullptr ? kWithoutRecords : *streams;
}

const StoredGroup* DurableState::group(const base::GroupId& id) const {
  const GroupEntry* found = entry(id);
  return found == nullptr ? nullptr : found->group.latest();
}

const GroupEntry* DurableState::entry(const base::GroupId& id) const {
  const auto found = groups_.find(id);
  return found == groups_.end() ? nullptr : &found->second;
}

const PartitionOffsets* DurableState::offsets(const base::GroupId& id, const base::TopicName& topic,
                                              base::PartitionIndex partition) const {
  const GroupEntry* group = entry(id);
  if (group == nullptr) return nullptr;
  const auto partitions = group->topics.find(topic);
  if (partitions == group->topics.end()) return nullptr;
  const auto found = partitions->second.find(partition);
  return found == partitions->second.end() ? nullptr : found->second.latest();
}

std::uint64_t DurableState::digest() const {
  base::Fnv64 digest;
  for (const auto& [id, entry] : groups_) {
    if (const StoredGroup* group = entry.group.latest()) {
      digest.add(id.view());
      add(digest, *group);
      if (group->type == GroupType::kStreams) entry.streams_state().add_to(digest);
      if (group->type == GroupType::kConsumer || group->type == GroupType::kShare) {
        entry.consumer_state().add_to(digest);
      }
    }
    for (const auto& [topic, partitions] : entry.topics) {
      for (const auto& [partition, timeline] : partitions) {
        const PartitionOffsets* offsets = timeline.latest();
        if (offsets == nullptr) continue;
        digest.add(id.view());
        digest.add(topic.view());
        digest.add(partition.value());
        if (offsets->committed) add(digest, *offsets->committed);
        for (const auto& open : offsets->transactional) {
          digest.add(open.producer_id.value());
          add(digest, open.offset);
        }
      }
    }
  }
  return digest.value();
}

void DurableState::replay(const Record& record, const Author& author, bool committed) {
  ASSERT(!committed || changes_.empty());
  std::visit([&](const auto& one) { apply(one, author, committed); }, record);
  ++order_;
}

void DurableState::apply(const GroupRecord& record, const Author&, bool committed) {
  const auto group = groups_.try_emplace(record.group).first;
  if (record.value == nullptr) {
    set_group(group, std::nullopt, committed);
  } else {
    set_group(group, StoredGroup{.type = GroupType::kClassic, .metadata = record.value}, committed);
  }
}

// Any record says that the group exists: compaction may have left its epoch for last.
template <class Epoch, class PartRecord>
void DurableState::apply_part(const PartRecord& record, GroupType type, bool committed) {
  const auto group = groups_.try_emplace(record.group).first;
  GroupEntry& entry = group->second;
  const StoredGroup* now = entry.group.latest();
  const bool was_there = now != nullptr && now->type == type;
  if (!record.is_tombstone() && !was_there) {
    set_group(group, StoredGroup{.type = type, .metadata = {}}, committed);
  }
  auto before = exchange(entry, record.name, record.value);
  if (!committed) {
    ++entry.consumer_changes;
    changes_.push_back(
        {.group = group, .offset = {}, .replaced = {{record.name, std::move(before)}}});
  }
  if (was_there && record.is_tombstone() && std::holds_alternative<Stored<Epoch>>(record.value)) {
    set_group(group, std::nullopt, committed);
  } else {
    forget_if_vacant({.group = group, .offset = {}});
  }
}

void DurableState::apply(const ConsumerRecord& record, const Author&, bool committed) {
  const GroupType type = record.of_share_group ? GroupType::kShare : GroupType::kConsumer;
  apply_part<GroupEpoch>(record, type, committed);
}

void DurableState::apply(const StreamsRecord& record, const Author&, bool committed) {
  apply_part<StreamsEpoch>(record, GroupType::kStreams, committed);
}

ConsumerValue DurableState::exchange(GroupEntry& entry, const std::string& name,
                                     ConsumerValue value) {
  if (entry.consumers == nullptr) entry.consumers = std::make_unique<ConsumerGroup>();
  bytes_ -= entry.consumers->bytes();
  ConsumerValue before = entry.consumers->exchange(name, std::move(value));
  bytes_ += entry.consumers->bytes();
  return before;
}

StreamsValue DurableState::exchange(GroupEntry& entry, const std::string& name,
                                    StreamsValue value) {
  if (entry.streams == nullptr) entry.streams = std::make_unique<StreamsGroup>();
  bytes_ -= entry.streams->bytes();
  StreamsValue before = entry.streams->exchange(name, std::move(value));
  bytes_ += entry.streams->bytes();
  return before;
}

void DurableState::apply(const OffsetRecord& record, const Author& author, bool committed) {
  const base::ProducerId producer_id = author.id;
  const auto group = groups_.try_emplace(record.key.group).first;
  if (record.value && group->second.group.latest() == nullptr) {
    // Offsets without membership: the group comes to be by them.
    set_group(group, StoredGroup{}, committed);
  }
  const auto topic = group->second.topics.try_emplace(record.key.topic).first;
  const auto partition = topic->second.try_emplace(record.key.partition).first;
  const OffsetPlace place{.topic = topic, .partition = partition};
  // A tombstone also removes what open transactions have written.
  PartitionOffsets next;
  if (record.value) {
    if (const PartitionOffsets* now = partition->second.latest()) next = *now;
    CommittedOffset offset = offset_of(*record.value, order_);
    const bool elsewhere = wire::has_tag(record.value->unknown_tags, wire::kTransactionalOffsetTag);
    offset.producer_id = elsewhere ? kProducerAtSource : producer_id;
    offset.producer_epoch = author.epoch;
    if (producer_id == base::kNoProducerId) {
      next.committed = std::move(offset);
    } else {
      std::erase_if(next.transactional, of_producer(producer_id));
      next.transactional.push_back({.producer_id = producer_id, .offset = std::move(offset)});
    }
  }
  set_offsets(group, place, std::move(next), committed);
}

void DurableState::replay_marker(base::ProducerId producer_id, bool commit, bool committed) {
  ASSERT(!committed || changes_.empty());
  const auto open = open_transactions_.extract(producer_id);
  if (open.empty()) return;
  for (const OffsetKey& key : open.mapped()) finish_offset(key, producer_id, commit, committed);
}

void DurableState::finish_offset(const OffsetKey& key, base::ProducerId producer_id, bool commit,
                                 bool committed) {
  const auto& [group_id, topic_name, index] = key;
  const PartitionOffsets* now = offsets(group_id, topic_name, index);
  if (now == nullptr) return;
  const auto mine = std::ranges::find_if(now->transactional, of_producer(producer_id));
  if (mine == now->transactional.end()) return;
  PartitionOffsets next = *now;
  std::erase_if(next.transactional, of_producer(producer_id));
  // The later record wins, also when it was not part of the transaction.
  const bool newer = !next.committed || mine->offset.order > next.committed->order;
  if (commit && newer) next.committed = mine->offset;
  const auto group = groups_.find(group_id);
  const auto topic = group->second.topics.find(topic_name);
  const auto partition = topic->second.find(index);
  set_offsets(group, {.topic = topic, .partition = partition}, std::move(next), committed);
}

void DurableState::set_group(Groups::iterator group, std::optional<StoredGroup> value,
                             bool committed) {
  const Change change{.group = group, .offset = {}};
  bytes_ -= stored_bytes(*group);
  if (committed) {
    group->second.group.load(std::move(value));
    bytes_ += stored_bytes(*group);
    forget_if_vacant(change);
  } else {
    group->second.group.change(std::move(value));
    bytes_ += stored_bytes(*group);
    changes_.push_back(change);
  }
}

void DurableState::set_offsets(Groups::iterator group, const OffsetPlace& place,
                               PartitionOffsets value, bool committed) {
  auto& timeline = place.partition->second;
  std::optional<PartitionOffsets> next;
  if (value.committed || !value.transactional.empty()) next = std::move(value);
  count(group, place, timeline.latest(), next ? &*next : nullptr);
  const Change change{.group = group, .offset = place};
  if (committed) {
    timeline.load(std::move(next));
    forget_if_vacant(change);
  } else {
    timeline.change(std::move(next));
    changes_.push_back(change);
  }
}

void DurableState::count(Groups::iterator group, const OffsetPlace& place,
                         const PartitionOffsets* before, const PartitionOffsets* after) {
  const auto key = [&] {
    return OffsetKey(group->first, place.topic->first, place.partition->first);
  };
  if (before != nullptr) {
    for (const TransactionalOffset& open : before->transactional) {
      const auto found = open_transactions_.find(open.producer_id);
      if (found == open_transactions_.end()) continue;
      found->second.erase(key());
      if (found->second.empty()) open_transactions_.erase(found);
    }
  }
  if (after != nullptr) {
    for (const auto& open : after->transactional)
      open_transactions_[open.producer_id].insert(key());
  }
  // Unsigned numbers wrap round, so this subtracts too.
  const std::size_t growth =
      stored_bytes(place.topic->first, after) - stored_bytes(place.topic->first, before);
  bytes_ += growth;
  offset_bytes_ += growth;
  if (is_committed(before)) --offset_count_;
  if (is_committed(after)) ++offset_count_;
}

std::size_t DurableState::resting_bytes() const {
  return std::min(bytes_, offset_bytes_ + groups_.size() * kGroupOverheadBytes);
}

void DurableState::settle(std::uint64_t end) {
  ASSERT(end <= next_change());
  while (first_change_ < end) {
    const Change change = std::move(changes_.front());
    changes_.pop_front();
    ++first_change_;
    if (change.offset) {
      change.offset->partition->second.settle();
    } else if (change.replaced) {
      --change.group->second.consumer_changes;
    } else {
      change.group->second.group.settle();
    }
    forget_if_vacant(change);
  }
}

void DurableState::undo(std::uint64_t begin) {
  ASSERT(begin >= first_change_);
  while (next_change() > begin) {
    const Change change = std::move(changes_.back());
    changes_.pop_back();
    if (change.offset) {
      auto& timeline = change.offset->partition->second;
      const PartitionOffsets undone = timeline.latest() ? *timeline.latest() : PartitionOffsets{};
      timeline.undo();
      count(change.group, *change.offset, &undone, timeline.latest());
    } else if (change.replaced) {
      const std::string& name = change.replaced->first;
      std::visit([&](const auto& value) { this->exchange(change.group->second, name, value); },
                 change.replaced->second);
      --change.group->second.consumer_changes;
    } else {
      bytes_ -= stored_bytes(*change.group);
      change.group->second.group.undo();
      bytes_ += stored_bytes(*change.group);
    }
    forget_if_vacant(change);
  }
}

void DurableState::forget_if_vacant(const Change& change) {
  GroupEntry& entry = change.group->second;
  if (change.offset && change.offset->partition->second.vacant()) {
    change.offset->topic->second.erase(change.offset->partition);
    if (change.offset->topic->second.empty()) entry.topics.erase(change.offset->topic);
  }
  if (entry.consumer_changes == 0 && entry.consumer_state().vacant()) entry.consumers.reset();
  if (entry.consumer_changes == 0 && entry.streams_state().vacant()) entry.streams.reset();
  if (entry.group.vacant() && entry.topics.empty() && !entry.consumers && !entry.streams) {
    groups_.erase(change.group);
  }
}

}  // namespace moldau::coord
