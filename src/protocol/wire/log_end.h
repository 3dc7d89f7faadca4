// Fields of our own with which an operator elects the replica that has the most records.
// DescribeLogDirs reports where each log ends, and ElectLeaders names the replica to elect. Kafka
// neither sends nor reads them. Pure; any loop.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "wire/tag_content.h"

namespace moldau::wire {

// Frozen, as are the contents. The first is empty in a request.
inline constexpr std::uint32_t kLogEndTag = 19'850;
inline constexpr std::uint32_t kDesignatedLeaderTag = 19'851;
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
  return std::ranges::find(tags, kLogEndTag, &UnknownTag::tag) != tags.end();
}

[[nodiscard]] inline UnknownTag log_end_tag(const ReplicaLogEnd& log) {
  Writer out;
  out.i32(log.broker.value());
  out.i32(log.end.last_epoch.value());
  out.i64(log.end.offset.value());
  return finish_tag(kLogEndTag, out);
}

[[nodiscard]] inline std::optional<ReplicaLogEnd> log_end_in(const UnknownTags& tags) {
  const base::SharedBytes content = tag_content(tags, kLogEndTag);
  if (content.size() < (2 * sizeof(std::int32_t)) + sizeof(std::int64_t)) return std::nullopt;
  Reader in(content);
  return ReplicaLogEnd{
      .broker = base::BrokerId(in.i32()),
      .end = {.last_epoch = base::LeaderEpoch(in.i32()), .offset = base::Offset(in.i64())}};
}

[[nodiscard]] inline UnknownTag designated_leader_tag(base::BrokerId broker) {
  Writer out;
  out.i32(broker.value());
  return finish_tag(kDesignatedLeaderTag, out);
}

[[nodiscard]] inline std::optional<base::BrokerId> designated_leader_in(const UnknownTags& tags) {
  const base::SharedBytes content = tag_content(tags, kDesignatedLeaderTag);
  if (content.size() < sizeof(std::int32_t)) return std::nullopt;
  return base::BrokerId(Reader(content).i32());
}

}  // namespace moldau::wire
