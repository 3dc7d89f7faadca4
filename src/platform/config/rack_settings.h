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

}  // namespace moldau::config
