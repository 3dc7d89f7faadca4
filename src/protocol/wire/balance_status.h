// A tagged field of our own: what the active controller's balancing does. It is in BrokerHeartbeat
// responses, and a broker repeats the last one beside its health in DescribeLogDirs responses. It
// is absent while balancing is off. Kafka neither sends nor reads it. Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "wire/tag_content.h"

namespace moldau::wire {

// Frozen, as is the content. A later release may append to it.
inline constexpr std::uint32_t kBalanceStatusTag = 20'122;

struct BalanceStatus {
  // It is kBlocked exactly when there are obstacles. Other moves may run meanwhile.
  enum class State : std::uint8_t { kOff = 0, kIdle = 1, kMoving = 2, kBlocked = 3 };
  struct Obstacle {
    std::string what;
    std::string fix;

    friend bool operator==(const Obstacle&, const Obstacle&) = default;
  };

  State state = State::kOff;
  std::vector<Obstacle> obstacles = {};
  // These brokers have been fenced for moldau.balance.down.ms.
  std::vector<base::BrokerId> dead_brokers = {};
  // These brokers have had replicas in an offline directory for as long.
  std::vector<base::BrokerId> brokers_with_dead_directory = {};

  friend bool operator==(const BalanceStatus&, const BalanceStatus&) = default;
};

[[nodiscard]] constexpr std::string_view to_string(BalanceStatus::State state) {
  constexpr std::string_view kNames[] = {"off", "idle", "moving", "blocked"};
  return kNames[std::to_underlying(state)];
}

[[nodiscard]] inline UnknownTag balance_status_tag(const BalanceStatus& status) {
  Writer out;
  out.i8(static_cast<std::int8_t>(status.state));
  out.array(status.obstacles.size(), true);
  for (const BalanceStatus::Obstacle& obstacle : status.obstacles) {
    out.error_message(obstacle.what, true);
    out.error_message(obstacle.fix, true);
  }
  for (const auto* brokers : {&status.dead_brokers, &status.brokers_with_dead_directory}) {
    out.array(brokers->size(), true);
    for (const base::BrokerId broker : *brokers) out.i32(broker.value());
  }
  return finish_tag(kBalanceStatusTag, out);
}

[[nodiscard]] inline std::optional<BalanceStatus> balance_status_in(const UnknownTags& tags) {
  Reader in(tag_content(tags, kBalanceStatusTag));
  BalanceStatus status{.state = static_cast<BalanceStatus::State>(in.i8())};
  for (std::size_t left = in.array(true, false).value_or(0); left > 0 && in.ok(); --left) {
    status.obstacles.push_back({.what = std::string(in.string(true, false).value_or("")),
                                .fix = std::string(in.string(true, false).value_or(""))});
  }
  for (auto* brokers : {&status.dead_brokers, &status.brokers_with_dead_directory}) {
    for (std::size_t left = in.array(true, false).value_or(0); left > 0 && in.ok(); --left) {
      brokers->emplace_back(in.i32());
    }
  }
  if (!in.ok() || status.state > BalanceStatus::State::kBlocked) return std::nullopt;
  return status;
}

}  // namespace moldau::wire
