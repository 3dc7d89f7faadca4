// Some nodes do not check whom a connection is meant for: Kafka's controllers, and its
// brokers without KIP-1242. There a stale name shows only in errors that last: the node
// denies being the controller, the leader or the coordinator. Pure; any loop.
#pragma once

#include <chrono>
#include <optional>

#include "base/time.h"
#include "wire/error_code.h"
#include "wire/offset_for_leader_epoch_response.h"

namespace moldau::broker {

[[nodiscard]] constexpr bool denies_role(wire::ErrorCode error) {
  using enum wire::ErrorCode;
  return error == kNotController || error == kNotLeaderOrFollower || error == kNotCoordinator ||
         error == kUnknownTopicOrPartition || error == kUnknownTopicId ||
         error == kFencedLeaderEpoch || error == kUnknownLeaderEpoch || error == kInvalidVoterKey ||
         error == kInconsistentVoterSet || error == kInconsistentClusterId;
}

// UNKNOWN_LEADER_EPOCH is how a follower confirms its leader (apis/leader_check.h).
[[nodiscard]] inline bool denies_role(
    const wire::OffsetForLeaderEpochResponse::EpochEndOffset& end) {
  return end.error_code != wire::ErrorCode::kUnknownLeaderEpoch && denies_role(end.error_code);
}

// Whether a response, or a part of one, has such an error. One is enough, because the wrong broker
// may lead some of the partitions, and a needless new connection costs little.
template <class Part>
[[nodiscard]] bool denies_role(const Part& part) {
  bool denies = false;
  const auto look_into = [&denies](const auto& parts) {
    for (const auto& inner : parts) denies = denies || denies_role(inner);
  };
  if constexpr (requires { part.error_code; }) denies = denies_role(part.error_code);
  if constexpr (requires { part.partition_error_code; }) {
    denies = denies_role(part.partition_error_code);
  }
  if constexpr (requires { part.markers; }) look_into(part.markers);
  if constexpr (requires { part.topics; }) look_into(part.topics);
  if constexpr (requires { part.partitions; }) look_into(part.partitions);
  if constexpr (requires { part.results_by_transaction; }) look_into(part.results_by_transaction);
  if constexpr (requires { part.topic_results; }) look_into(part.topic_results);
  if constexpr (requires { part.results_by_partition; }) look_into(part.results_by_partition);
  return denies;
}

// Follows the responses on one connection.
class RoleDenials {
 public:
  // Longer than the news of an election takes to reach the elected node.
  static constexpr base::Duration kTimeMax = std::chrono::seconds(1);

  // True when all responses have denied the role for kTimeMax.
  [[nodiscard]] bool last_too_long(bool denied, base::Instant now) {
    const base::Instant since = since_.value_or(now);
    since_ = denied ? std::optional(since) : std::nullopt;
    return denied && now - since >= kTimeMax;
  }

 private:
  std::optional<base::Instant> since_;
};

}  // namespace moldau::broker
