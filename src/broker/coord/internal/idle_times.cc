#include "coord/internal/idle_times.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "coord/internal/groups.h"
#include "coord/internal/shard.h"
#include "wire/group_tags.h"

namespace moldau::coord {
namespace {

std::uint64_t hash_of_name(const base::TopicName& topic) {
  base::Fnv64 hash;
  hash.add(topic.view());
  return hash.value();
}

// A malformed field counts as none, and is replaced.
IdleTimes idle_times_in(const wire::UnknownTags& tags) {
  const auto body = wire::idle_times_body_in(tags);
  if (!body) return {};
  IdleTimes times{.written_at = body->written_at, .unsubscribed = {}};
  for (const auto& [hash, since] : body->unsubscribed) times.unsubscribed.emplace(hash, since);
  return times;
}

wire::UnknownTags tags_with(const IdleTimes& times) {
  wire::IdleTimesBody body{.written_at = times.written_at};
  for (const auto& [hash, since] : times.unsubscribed) {
    body.unsubscribed.push_back({.name_hash = hash, .since = since});
  }
  return {wire::idle_times_body_tag(body)};
}

// Topics keep their times while the group is empty: else a group that is restarted daily would
// keep the offsets of a topic that it has given up for ever.
IdleTimes advanced(const IdleTimes& before, const GroupEntry& entry, const GroupStatus& status,
                   const Moment& moment) {
  const base::Timestamp now = moment.wall;
  IdleTimes next{.written_at = moment.confirmed ? now : kUnconfirmedTime, .unsubscribed = {}};
  const bool empty = status.is_empty();
  if (empty && before.unsubscribed.empty()) return next;
  std::vector<std::uint64_t> added;
  for (const auto& [topic, partitions] : entry.topics) {
    if (!empty && (!status.knows_topics() || status.is_subscribed_to(topic))) continue;
    if (const auto since = before.unsubscribed_since(topic)) {
      next.unsubscribed.emplace(hash_of_name(topic), *since);
    } else if (!empty && moment.confirmed) {
      added.push_back(hash_of_name(topic));
    }
  }
  for (const std::uint64_t hash : added) {
    if (next.unsubscribed.size() < kUnsubscribedTopicsMax) next.unsubscribed.emplace(hash, now);
  }
  return next;
}

}  // namespace

std::optional<base::Timestamp> IdleTimes::unsubscribed_since(const base::TopicName& topic) const {
  const auto found = unsubscribed.find(hash_of_name(topic));
  return found == unsubscribed.end() ? std::nullopt : std::optional(found->second);
}

void keep_idle_times_only(wire::UnknownTags& tags) {
  std::erase_if(tags, [](const wire::UnknownTag& one) { return one.tag != wire::kIdleTimesTag; });
  for (wire::UnknownTag& one : tags) one.bytes = base::SharedBytes::copy_of(one.bytes.span());
}

IdleTimes stored_idle_times(const Shard& shard, const base::GroupId& id) {
  const StoredGroup* stored = shard.durable.group(id);
  if (stored == nullptr) return {};
  if (stored->metadata != nullptr) return idle_times_in(stored->metadata->unknown_tags);
  const GroupEntry& entry = *shard.durable.entry(id);
  if (stored->type == GroupType::kStreams) {
    return idle_times_in(entry.streams_state().epoch_record().unknown_tags);
  }
  const GroupEpoch* epoch = entry.consumer_state().epoch_record();
  return epoch == nullptr ? IdleTimes() : idle_times_in(epoch->unknown_tags);
}

wire::UnknownTags next_idle_times(const Shard& shard, const base::GroupId& id,
                                  const Moment& moment) {
  const GroupStatus status = status_of(shard, id);
  if (!status.exists) return {};
  const IdleTimes next =
      advanced(stored_idle_times(shard, id), *shard.durable.entry(id), status, moment);
  // A classic group's record has its own time, and without a tag keeps the version of Kafka's.
  if (status.type == GroupType::kClassic && next.unsubscribed.empty() &&
      (moment.confirmed || !status.is_empty())) {
    return {};
  }
  return tags_with(next);
}

wire::UnknownTags idle_times_of_new_group(const Moment& moment) {
  if (moment.confirmed) return {};
  return tags_with({.written_at = kUnconfirmedTime, .unsubscribed = {}});
}

bool complete_idle_times(const Shard& shard, Step& step, const base::GroupId& id) {
  const GroupStatus status = status_of(shard, id);
  const GroupEntry& entry = *shard.durable.entry(id);
  const IdleTimes before = stored_idle_times(shard, id);
  if (status.is_empty() && before.written_at != kUnconfirmedTime &&
      (status.type == GroupType::kClassic || before.written_at != base::kNoTimestamp)) {
    return false;
  }
  const IdleTimes next = advanced(before, entry, status, step.moment);
  if (!status.is_empty() && next.unsubscribed == before.unsubscribed) return false;
  const auto with_times = [&](auto value) {
    value.unknown_tags = tags_with(next);
    return to_stored(std::move(value));
  };
  if (status.streams != nullptr) {
    step.records.emplace_back(StreamsRecord{
        .group = id, .name = {}, .value = with_times(status.streams->epoch_record())});
  } else if (status.consumers != nullptr) {
    GroupEpoch epoch;
    epoch.epoch = status.consumers->epoch();
    epoch.metadata_hash = status.consumers->topics_hash();
    step.records.emplace_back(
        ConsumerRecord{.group = id, .name = {}, .value = with_times(std::move(epoch))});
  } else if (const GroupMetadata& metadata = shard.durable.group(id)->metadata) {
    step.records.emplace_back(GroupRecord{.group = id, .value = with_times(*metadata)});
  }
  return true;
}

}  // namespace moldau::coord
