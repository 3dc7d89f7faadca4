// Two settings that change much of what a broker does are each on in half the seeds of every
// scenario: deferred segment writes, and balancing. Outside the seam.
#pragma once

#include <chrono>
#include <cstdint>

#include "config/broker_config.h"
#include "storage/log_store.h"

namespace moldau::sim {

inline constexpr std::chrono::milliseconds kBalanceInterval{500};

struct Modes {
  bool defers = false;
  bool balances = false;
};

// Seeds 1 to 4, 5 to 8 and so on each have all four combinations. Seed 1 has neither setting.
[[nodiscard]] Modes modes_of(std::uint64_t seed);

// Adds both settings, with times that suit the seconds for which a world's faults last.
[[nodiscard]] config::Properties with_modes(config::Properties properties, std::uint64_t seed);

// The default options, except that the small logs of a world reach the limits of deferred writes.
[[nodiscard]] storage::LogStoreOptions store_options_of(std::uint64_t seed);

}  // namespace moldau::sim
