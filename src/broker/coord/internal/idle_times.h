// Stores since when a group has had no members, and since when it has not subscribed to each topic
// for which it still has offsets. The retention of those offsets counts from these times. They are
// a tagged field in the __consumer_offsets record that has the group's epoch or generation. Kafka
// ignores that field and drops it. Pure; one loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "base/ids.h"
#include "base/time.h"
#include "wire/unknown_tag.h"

namespace moldau::coord {

struct Moment;
struct Shard;
struct Step;

// The most topics that IdleTimes::unsubscribed holds in one record of a group. Further topics get
// an entry once the offsets of those topics have expired.
inline constexpr std::size_t kUnsubscribedTopicsMax = 1'024;
// The value of IdleTimes::written_at while most nodes have not confirmed the coordinator's clock,
// which may therefore be behind.
inline constexpr base::Timestamp kUnconfirmedTime{-2};

struct IdleTimes {
  // The time at which the group's record in __consumer_offsets was written. For a group without
  // members, that is no earlier than when its last member left. It is -1 if the record has no
  // times.
  base::Timestamp written_at{-1};
  // Since when the group has not subscribed to each topic, by the FNV-1a hash of the topic's name.
  std::map<std::uint64_t, base::Timestamp> unsubscribed;

  [[nodiscard]] std::optional<base::Timestamp> unsubscribed_since(
      const base::TopicName& topic) const;
};

// Removes all tagged fields but the one with the IdleTimes, and copies that one's bytes out of the
// buffer that they were read from.
void keep_idle_times_only(wire::UnknownTags& tags);

// Returns the times in the group's latest record in __consumer_offsets.
[[nodiscard]] IdleTimes stored_idle_times(const Shard& shard, const base::GroupId& id);
// Returns the tagged fields with the IdleTimes for the group's next record, computed from the
// members that the group has now.
[[nodiscard]] wire::UnknownTags next_idle_times(const Shard& shard, const base::GroupId& id,
                                                const Moment& moment);
// Like next_idle_times(), for a classic group that has no members.
[[nodiscard]] wire::UnknownTags idle_times_of_new_group(const Moment& moment);
// Writes the group's record again if one of its IdleTimes is missing. That happens if Kafka wrote
// the record, if the coordinator's clock was not confirmed then, or if an offset was committed for
// a topic that no member subscribes to. Returns whether it wrote the record.
bool complete_idle_times(const Shard& shard, Step& step, const base::GroupId& id);

}  // namespace moldau::coord
