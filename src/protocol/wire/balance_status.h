// A tagged field of our own: what the active controller's balancing does. It is in BrokerHeartbeat
// responses, and a broker repeats the last one beside its health in DescribeLogDirs responses.
// While balancing is off it is present only during a repair. Kafka neither sends nor reads it.
// Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "wire/balancing_tags.h"

namespace moldau::wire {

struct BalanceStatus {
  // With balancing on, the state is kBlocked exactly when `obstacles` is not empty. Other replica
  // moves may run meanwhile. A repair without balancing has the state kOff.
  enum class State : std::uint8_t { kOff = 0, kIdle = 1, kMoving = 2, kBlocked = 3 };
  using Obstacle = BalanceObstacle;

  State state = State::kOff;
  std::vector<Obstacle> obstacles = {};
  // These brokers have been fenced for moldau.balance.down.ms.
  std::vector<base::BrokerId> dead_brokers = {};
  // These brokers have had replicas in an offline log directory for moldau.balance.down.ms.
  std::vector<base::BrokerId> brokers_with_dead_directory = {};

  friend bool operator==(const BalanceStatus&, const BalanceStatus&) = default;
};

[[nodiscard]] constexpr std::string_view to_string(BalanceStatus::State state) {
  constexpr std::string_view kNames[] = {"off", "idle", "moving", "blocked"};
  return kNames[std::to_underlying(state)];
}

[[nodiscard]] inline UnknownTag balance_status_tag(const BalanceStatus& status) {
  return balance_status_body_tag(
      {.state = std::to_underlying(status.state),
       .obstacles = status.obstacles,
       .dead_brokers = status.dead_brokers,
       .brokers_with_dead_directory = status.brokers_with_dead_directory});
}

[[nodiscard]] inline std::optional<BalanceStatus> balance_status_in(const UnknownTags& tags) {
  auto body = balance_status_body_in(tags);
  if (!body || body->state > std::to_underlying(BalanceStatus::State::kBlocked))
    return std::nullopt;
  return BalanceStatus{.state = static_cast<BalanceStatus::State>(body->state),
                       .obstacles = std::move(body->obstacles),
                       .dead_brokers = std::move(body->dead_brokers),
                       .brokers_with_dead_directory = std::move(body->brokers_with_dead_directory)};
}

}  // namespace moldau::wire
