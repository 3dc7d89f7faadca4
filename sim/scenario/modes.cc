#include "sim/scenario/modes.h"

#include <bit>
#include <string>

#include "base/rng.h"
#include "sim/scenario/plan.h"

namespace moldau::sim {
namespace {

constexpr std::uint64_t kBalanceStream = 0x62616C616E636500ULL;
constexpr std::uint64_t kDeferStream = 0x6465666572000000ULL;

}  // namespace

// The order rotates, because scenarios pick their own variants by remainders of the seed.
Modes modes_of(std::uint64_t seed) {
  const auto rotation = static_cast<std::uint64_t>(std::popcount((seed - 1) / 4));
  const std::uint64_t turn = (seed - 1 + rotation) % 4;
  return {.defers = turn == 1 || turn == 2, .balances = turn >= 2};
}

config::Properties with_modes(config::Properties properties, std::uint64_t seed) {
  const Modes modes = modes_of(seed);
  properties.set("moldau.log.defer", modes.defers ? "always" : "never");
  if (!modes.balances) return properties;
  base::Rng rng(seed ^ kBalanceStream);
  properties.set("moldau.balance.enable", "true");
  properties.set("moldau.balance.interval.ms", std::to_string(kBalanceInterval.count()));
  properties.set("moldau.balance.down.ms", one_of(rng, {"500", "2000"}));
  properties.set("moldau.balance.rate", one_of(rng, {"200000", "50000000"}));
  return properties;
}

storage::LogStoreOptions store_options_of(std::uint64_t seed) {
  storage::LogStoreOptions options;
  if (!modes_of(seed).defers) return options;
  base::Rng rng(seed ^ kDeferStream);
  options.deferred_from = one_of<std::uint64_t>(rng, {1, 1, 1, 1'000});
  options.deferred_bytes_max = one_of<std::size_t>(rng, {8U << 10U, 64U << 10U, 1U << 20U});
  options.deferred_time = base::Milliseconds64(one_of(rng, {50, 500, 5'000}));
  return options;
}

}  // namespace moldau::sim
