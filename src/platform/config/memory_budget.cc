#include "config/memory_budget.h"

#include <algorithm>
#include <array>
#include <string>

#include "base/assert.h"
#include "config/internal/known_values.h"

namespace moldau::config {
namespace {

constexpr std::int64_t kMebibyte = 1 << 20;
constexpr std::int64_t kBudgetPerCore = 80 * kMebibyte;
constexpr std::int64_t kBudgetMin = 32 * kMebibyte;
constexpr std::int64_t kMetadataSharesOfController = 3;
constexpr const char* kMemoryLimitKey = "moldau.memory.limit.bytes";

// What they leave is for the program itself, for what the allocator keeps, and for the page cache,
// which counts against a cgroup's limit too.
constexpr auto kMemoryShares = std::to_array<MemoryShare>({
    // In flight: half.
    {MemoryUse::kRequests, 16},
    {MemoryUse::kLargeRequest, 16},
    {MemoryUse::kResponses, 16},
    {MemoryUse::kTailCache, 8},
    {MemoryUse::kCompaction, 8},
    {MemoryUse::kConnections, 16},
    {MemoryUse::kTunnels, 8},
    {MemoryUse::kHttpBodies, 12},
    {MemoryUse::kHttpConnections, 4},
    {MemoryUse::kSyslogMessages, 4},
    {MemoryUse::kSyslogConnections, 6},
    {MemoryUse::kAudit, 2},
    {MemoryUse::kLinks, 4},
    {MemoryUse::kUnpacking, 8},

    // Stored: a third.
    {MemoryUse::kMetadata, 32},
    {MemoryUse::kGroups, 40},
    {MemoryUse::kProducers, 8},
    {MemoryUse::kTransactions, 4},
    {MemoryUse::kKeyTables, 4},
});

// Gives a key that is not set its value, and lets DescribeConfigs show it.
template <class Number>
void derive_limit(Layers& layers, const char* key, Number& field, std::int64_t value) {
  if (layers.is_set(key)) return;
  field = static_cast<Number>(value);
  layers.derived[key] = std::to_string(field);
}

// Lowers the default of a key to what the use's share holds at `unit` bytes each.
template <class Number>
void fit_to_share(Layers& layers, const char* key, Number& field, MemoryUse use,
                  std::int64_t unit = 1) {
  const std::int64_t fitting = limit_for(layers, use, field * unit) / unit;
  if (fitting < field) derive_limit(layers, key, field, std::max<std::int64_t>(fitting, 1));
}

// A budget that is set wins over the shares of these.
void divide_budget(BrokerConfig& config, std::int64_t budget, bool chosen, std::int64_t cores) {
  Layers& layers = config.layers;
  const auto part = [&](MemoryUse use, std::int64_t bytes) {
    return chosen ? bytes : limit_for(layers, use, bytes);
  };
  const std::int64_t requests = part(MemoryUse::kRequests, budget / 4);
  config.network.queued_request_bytes_default = requests;
  // A batch stays in its request's memory until it is durable, also when acks=0 has ended the
  // request.
  config.log.unsynced_bytes = std::max(requests / cores, 2 * kMebibyte);
  derive_limit(layers, "moldau.answer.bytes", config.network.answer_bytes_max,
               std::max(part(MemoryUse::kResponses, budget / 4) / cores, kMebibyte));
  derive_limit(layers, "moldau.tail.cache.bytes", config.log.tail_cache_bytes,
               std::max(part(MemoryUse::kTailCache, budget / 8) / cores, kMebibyte));
  layers.dedupe_bytes_default = part(MemoryUse::kCompaction, budget / 8);
}

void fit_in_flight(BrokerConfig& config) {
  IntakeSettings& intake = config.intake;
  fit_to_share(config.layers, "moldau.http.queued.bytes", intake.http_queued_bytes_max,
               MemoryUse::kHttpBodies);
}

void fit_stored(BrokerConfig& config, std::optional<std::int64_t> chosen) {
  Layers& layers = config.layers;
  std::int64_t groups = kGroupBytesDefault;
  if (const auto limit = memory_limit(layers))
    groups = limit_for(layers, MemoryUse::kGroups, *limit);
  if (chosen) groups = *chosen / 2;
  derive_limit(layers, "moldau.groups.bytes", config.groups.bytes_max, std::max(groups, kMebibyte));
  fit_to_share(layers, "moldau.producer.state.bytes", config.log.producer_bytes,
               MemoryUse::kProducers);
  fit_to_share(layers, "moldau.transactions.bytes", config.transactions.bytes_max,
               MemoryUse::kTransactions);
  // A node that is no broker stores nothing else, and often has less memory than the brokers.
  const std::int64_t shares = config.is_broker ? 1 : kMetadataSharesOfController;
  std::int64_t& metadata = config.controller.metadata_bytes_max;
  if (layers.is_set("moldau.metadata.bytes")) return;
  const std::int64_t fitting = shares * limit_for(layers, MemoryUse::kMetadata, metadata);
  if (fitting < metadata) derive_limit(layers, "moldau.metadata.bytes", metadata, fitting);
}

}  // namespace

std::span<const MemoryShare> memory_shares() { return kMemoryShares; }

std::optional<std::int64_t> memory_limit(const Layers& layers) {
  return internal::broker_number(layers, kMemoryLimitKey);
}

std::int64_t limit_for(const Layers& layers, MemoryUse use, std::int64_t most) {
  const auto* share = std::ranges::find(kMemoryShares, use, &MemoryShare::use);
  ASSERT(share != kMemoryShares.end());
  const auto limit = memory_limit(layers);
  return limit ? std::min(most, *limit / kMemoryParts * share->parts) : most;
}

std::int64_t apply_memory_budget(BrokerConfig& config, const Machine& machine) {
  Layers& layers = config.layers;
  if (machine.memory_limit && !layers.is_set(kMemoryLimitKey)) {
    layers.derived[kMemoryLimitKey] = std::to_string(std::max(*machine.memory_limit, kBudgetMin));
  }
  const auto cores = static_cast<std::int64_t>(std::max<std::size_t>(machine.cores, 1));
  const auto chosen = internal::broker_number(layers, "moldau.memory.bytes");
  std::int64_t budget = cores * kBudgetPerCore;
  if (const auto limit = memory_limit(layers)) budget = std::min(budget, *limit / 5 * 3);
  budget = chosen.value_or(std::max(budget, kBudgetMin));
  if (!chosen) layers.derived["moldau.memory.bytes"] = std::to_string(budget);

  divide_budget(config, budget, chosen.has_value(), cores);
  fit_in_flight(config);
  fit_stored(config, chosen);
  return budget;
}

}  // namespace moldau::config
