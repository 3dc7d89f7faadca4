// Divides a process's memory among its uses, to derive the limits whose own keys are not set. In a
// container every use has a share in one table, and its limit is the smaller of that share and of
// its limit without a container. Pure: the caller describes the machine. Sizes are in bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "config/broker_config.h"

namespace moldau::config {

// The memory for groups when the process has no limit: what moldau.groups.max small groups take.
// Groups are state, not buffers.
inline constexpr std::int64_t kGroupBytesDefault = std::int64_t{1} << 30;

struct Machine {
  std::size_t cores = 1;
  std::optional<std::int64_t> memory_limit;  // the limit of the process's cgroup, if it has one
};

enum class MemoryUse : std::uint8_t {
  // Memory for data in flight.
  kRequests,
  kLargeRequest,  // the one request that may exceed kRequests
  kResponses,
  kTailCache,
  kCompaction,
  kConnections,
  kTunnels,  // bytes that the streams of tunnels have not read yet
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

  // Memory for state.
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
  // The share, out of kMemoryParts. It equals the mebibytes in a container of 256 MiB.
  double parts;
};
[[nodiscard]] std::span<const MemoryShare> memory_shares();
[[nodiscard]] std::span<const MemoryShare> memory_shares_of_edge();

// Returns the process's total limit: moldau.memory.limit.bytes or, after apply_memory_budget(), the
// cgroup's limit. Returns nothing without either. This and limit_for() parse a setting, so keep the
// result.
[[nodiscard]] std::optional<std::int64_t> memory_limit(const Layers& layers);
// Returns the share of `use` for all cores together, but no more than `most`. Returns `most` if the
// process has no limit.
[[nodiscard]] std::int64_t limit_for(const Layers& layers, MemoryUse use, std::int64_t most);

// Derives the limits that have configuration keys, and stores them in `config`. Returns the value
// of moldau.memory.bytes.
std::int64_t apply_memory_budget(BrokerConfig& config, const Machine& machine);
// Like apply_memory_budget(), for an edge, the process that relays clients to a cluster.
// limit_for() then uses an edge's shares. Changes no limit if the process has no memory limit.
void apply_edge_memory_budget(BrokerConfig& config, std::optional<std::int64_t> cgroup_limit);

}  // namespace moldau::config
