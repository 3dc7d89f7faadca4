// Divides a process's memory among its uses, for the limits whose own keys are not set. In a
// container every use has a share in one table, and its limit is the smaller of that share and of
// what it has without a container. Pure: the caller says what the machine has. Sizes are bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "config/broker_config.h"

namespace moldau::config {

// Groups are state, not buffers: without any limit they get what moldau.groups.max small ones take.
inline constexpr std::int64_t kGroupBytesDefault = std::int64_t{1} << 30;

struct Machine {
  std::size_t cores = 1;
  std::optional<std::int64_t> memory_limit;  // of the process's cgroup
};

enum class MemoryUse : std::uint8_t {
  // In flight.
  kRequests,
  kLargeRequest,  // the one that goes beyond kRequests
  kResponses,
  kTailCache,
  kCompaction,
  kConnections,
  kTunnels,  // what their streams have not read
  kHttpBodies,
  kHttpConnections,
  kSyslogMessages,
  kSyslogConnections,
  kAudit,
  kLinks,
  kReplication,  // one fetch of a follower on each core
  kUnpacking,    // readers of compressed batches
  kTierDownloads,
  kTierCopies,

  // Stored.
  kMetadata,
  kGroups,
  kProducers,
  kTransactions,
  kKeyTables,
  kKeyFilters,
  kMergedKeys,  // versions of the tables that links merge
  kSchemas,     // the registry's subjects, and parsed schemas
};

inline constexpr std::int64_t kMemoryParts = 256;

struct MemoryShare {
  MemoryUse use;
  double parts;  // of kMemoryParts: mebibytes in a container of 256 MiB
};
[[nodiscard]] std::span<const MemoryShare> memory_shares();
[[nodiscard]] std::span<const MemoryShare> memory_shares_of_edge();

// What the process may take in all: moldau.memory.limit.bytes or, after apply_memory_budget(), the
// cgroup's limit. Nothing without either. It parses a setting, as does limit_for(): keep the
// result.
[[nodiscard]] std::optional<std::int64_t> memory_limit(const Layers& layers);
// The share of a use, for all cores together, but no more than `most`, which holds without a limit.
[[nodiscard]] std::int64_t limit_for(const Layers& layers, MemoryUse use, std::int64_t most);

// Sets the limits that have keys. Returns moldau.memory.bytes.
std::int64_t apply_memory_budget(BrokerConfig& config, const Machine& machine);
// The same for an edge, whose limit_for() then has an edge's shares. Without a limit it does
// nothing.
void apply_edge_memory_budget(BrokerConfig& config, std::optional<std::int64_t> cgroup_limit);

}  // namespace moldau::config
