// Fields of our own with which an operator elects the replica that has the most records.
// DescribeLogDirs reports where each log ends, and ElectLeaders names the replica to elect. Kafka
// neither sends nor reads them. Pure; any loop.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "wire/admin_tags.h"

namespace moldau::wire {

// A controller that would pass over the tag, and elect another replica, refuses this type.
inline constexpr std::int8_t kDesignatedElection = 109;

// The greater one is the newer log: a longer tail of an older epoch was never committed.
struct LogEnd {
  base::LeaderEpoch last_epoch = base::kNoLeaderEpoch;
  base::Offset offset{0};
  friend auto operator<=>(const LogEnd&, const LogEnd&) = default;
};

// It names its broker, because a listener that routes merges the responses of several.
struct ReplicaLogEnd {
  base::BrokerId broker;
  LogEnd end;
};

[[nodiscard]] inline bool asks_for_log_ends(const UnknownTags& tags) {
  return has_tag(tags, kLogEndTag);
}

[[nodiscard]] inline UnknownTag log_end_tag(const ReplicaLogEnd& log) {
  return log_end_body_tag(
      {.broker = log.broker, .last_epoch = log.end.last_epoch, .end = log.end.offset});
}

[[nodiscard]] inline std::optional<ReplicaLogEnd> log_end_in(const UnknownTags& tags) {
  const auto body = log_end_body_in(tags);
  if (!body) return std::nullopt;
  return ReplicaLogEnd{.broker = body->broker,
                       .end = {.last_epoch = body->last_epoch, .offset = body->end}};
}

[[nodiscard]] inline UnknownTag designated_leader_tag(base::BrokerId broker) {
  return designated_leader_body_tag({.broker = broker});
}

[[nodiscard]] inline std::optional<base::BrokerId> designated_leader_in(const UnknownTags& tags) {
  const auto body = designated_leader_body_in(tags);
  return body ? std::optional(body->broker) : std::nullopt;
}

}  // namespace moldau::wire
