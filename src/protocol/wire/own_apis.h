// Moldau's own requests (schema/own). Kafka's clients never hear of them. Pure; any loop.
#pragma once

#include <cstdint>
#include <string_view>

namespace moldau::wire {

// Far from Kafka's keys, and different from all of them modulo 128, which tables are indexed by.
inline constexpr std::int16_t kOwnApiKeyMin = 32100;
inline constexpr std::int16_t kOwnApiKeyMax = 32127;

[[nodiscard]] constexpr bool is_own_api(std::int16_t key) {
  return key >= kOwnApiKeyMin && key <= kOwnApiKeyMax;
}

// Whether ApiVersions lists them to a client with this software name.
[[nodiscard]] constexpr bool knows_own_apis(std::string_view software) {
  return software.starts_with("moldau");
}

}  // namespace moldau::wire
