#include "config/memory_budget.h"

#include <algorithm>
#include <string>

#include "config/internal/known_values.h"

namespace moldau::config {
namespace {

constexpr std::int64_t kMebibyte = 1 << 20;
constexpr std::int64_t kBudgetPerCore = 80 * kMebibyte;
constexpr std::int64_t kBudgetMin = 32 * kMebibyte;

}  // namespace

// The shares add up to three quarters. The rest is for what the allocator keeps, for indexes and
// for metadata.
std::int64_t apply_memory_budget(BrokerConfig& config, const Machine& machine) {
  const auto cores = static_cast<std::int64_t>(std::max<std::size_t>(machine.cores, 1));
  const auto chosen = internal::broker_number(config.layers, "moldau.memory.bytes");
  std::int64_t budget = cores * kBudgetPerCore;
  // The page cache counts against a cgroup's limit too.
  if (machine.memory_limit) budget = std::min(budget, *machine.memory_limit / 5 * 3);
  budget = chosen.value_or(std::max(budget, kBudgetMin));

  Layers& layers = config.layers;
  const auto derive = [&](const char* key, std::int64_t& field, std::int64_t bytes) {
    if (layers.is_set(key)) return;
    field = std::max(bytes, kMebibyte);
    layers.derived[key] = std::to_string(field);
  };
  if (!chosen) layers.derived["moldau.memory.bytes"] = std::to_string(budget);
  config.network.queued_request_bytes_default = budget / 4;
  // A batch stays in its request's memory until it is durable, also when acks=0 has ended the
  // request.
  config.log.unsynced_bytes = std::max(budget / 4 / cores, 2 * kMebibyte);
  derive("moldau.answer.bytes", config.network.answer_bytes_max, budget / 4 / cores);
  derive("moldau.tail.cache.bytes", config.log.tail_cache_bytes, budget / 8 / cores);
  layers.dedupe_bytes_default = budget / 8;
  std::int64_t groups = machine.memory_limit ? *machine.memory_limit / 4 : kGroupBytesDefault;
  if (chosen) groups = *chosen / 2;
  derive("moldau.groups.bytes", config.groups.bytes_max, groups);
  return budget;
}

}  // namespace moldau::config
