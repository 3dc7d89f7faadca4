// Since when a group has no members, and since when it does not subscribe to topics that it has
// offsets of. The retention of those offsets counts from these times. They are a tagged field of
// the record with the group's epoch or generation, which Kafka and older releases pass over and
// drop. Pure; one loop.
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

// In one record. Further topics get their time when the offsets of these have expired.
inline constexpr std::size_t kUnsubscribedTopicsMax = 1'024;
// In place of `written_at` while the coordinator's clock is not confirmed, and so may be behind.
inline constexpr base::Timestamp kUnconfirmedTime{-2};

struct IdleTimes {
  // Of a group without members: when the last one left, or later. -1: the record has no times.
  base::Timestamp written_at{-1};
  std::map<std::uint64_t, base::Timestamp> unsubscribed;  // by the FNV-1a hash of the topic's name

  [[nodiscard]] std::optional<base::Timestamp> unsubscribed_since(
      const base::TopicName& topic) const;
};

// Leaves only the field with the times, and copies it out of the block that it was read from.
void keep_idle_times_only(wire::UnknownTags& tags);

// Of the group's latest record.
[[nodiscard]] IdleTimes stored_idle_times(const Shard& shard, const base::GroupId& id);
// The tagged fields for the group's next record, by the members that it has now.
[[nodiscard]] wire::UnknownTags next_idle_times(const Shard& shard, const base::GroupId& id,
                                                const Moment& moment);
// The same for a classic group that has no members.
[[nodiscard]] wire::UnknownTags idle_times_of_new_group(const Moment& moment);
// Writes the group's record again if it lacks a time: when Kafka has written it, when the clock was
// not confirmed, or when an offset was committed for a topic that no member subscribes to. Returns
// whether it did.
bool complete_idle_times(const Shard& shard, Step& step, const base::GroupId& id);

}  // namespace moldau::coord
