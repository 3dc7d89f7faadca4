// The settings that spread commits and leaders over racks. Each is set for a topic or for all
// brokers, and only a stored value counts, because all nodes must agree on it.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace moldau::config {

inline constexpr std::string_view kMinRacksKey = "moldau.min.insync.racks";
inline constexpr std::string_view kMinRegionsKey = "moldau.min.insync.regions";
inline constexpr std::string_view kLeaderRacksKey = "moldau.leader.racks";
inline constexpr std::array kRackKeys{kMinRacksKey, kMinRegionsKey, kLeaderRacksKey};

[[nodiscard]] constexpr bool is_rack_key(std::string_view key) {
  return std::ranges::find(kRackKeys, key) != kRackKeys.end();
}

[[nodiscard]] constexpr bool is_rack_minimum_key(std::string_view key) {
  return key == kMinRacksKey || key == kMinRegionsKey;
}

[[nodiscard]] constexpr bool is_minimum_key(std::string_view key) {
  return is_rack_minimum_key(key) || key == "min.insync.replicas";
}

// The message that explains why a value in a node's file, or for one broker, has no effect.
inline constexpr std::string_view kOnlyForAllBrokers =
    "it counts only where it is stored for a topic or for all brokers (moldau config set broker "
    "all)";
// The message that explains why a minimum above 1 that was stored unchecked has no effect.
inline constexpr std::string_view kNeedsRackRulesLevel =
    "it was stored unchecked, and counts only at moldau.version 9; once every node runs Moldau, "
    "run moldau cluster features upgrade moldau.version=9";

}  // namespace moldau::config
