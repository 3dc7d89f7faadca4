// What one loop holds for share groups: the share partitions of its partitions, the sessions of its
// connections, and the tasks of both. Used only on that loop, unless a method says otherwise.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "apis/broker_services.h"
#include "apis/health.h"
#include "apis/share/share_state_client.h"
#include "base/pool_reserve.h"
#include "base/sip_hash.h"
#include "config/share_settings.h"
#include "rt/published.h"
#include "rt/scope.h"
#include "server/paced_log.h"
#include "share/deliveries.h"
#include "share_leader/sessions.h"

namespace moldau::broker::share_leader {

// Loaded on a node, for each of its loops. In a container, one for each kSharePartitionBytes of the
// groups' memory.
inline constexpr std::int64_t kSharePartitionsMax = 20'000;
inline constexpr std::int64_t kSharePartitionBytes = 4096;
// Batches of dead letters under way on one loop. They share connections with transaction markers.
inline constexpr std::size_t kLetterWritesMax = 4;
// Large reads for keys and timestamps under way on one loop. They take memory from consumers.
inline constexpr std::size_t kOutlineReadsMax = 2;

class SharePartition;
struct NodeShares;

struct Problem {
  wire::ErrorCode error = wire::ErrorCode::kNone;
  std::string message{};

  explicit operator bool() const { return error != wire::ErrorCode::kNone; }
};

struct GroupSettings {
  config::ShareGroupSettings own;
  share::Rules rules;
};

struct ShareCounts {
  std::int64_t acquired = 0;
  std::array<std::int64_t, share::kAckTypes> acknowledged{};
  std::int64_t expired = 0;
  std::int64_t at_limit = 0;
  std::int64_t deleted = 0;
  std::int64_t writes = 0;
  std::int64_t write_errors = 0;
  std::int64_t letters = 0;
  std::int64_t letter_errors = 0;
  // Gauges, which only add_counts() fills in.
  std::int64_t partitions = 0;
  std::int64_t locked = 0;
  std::int64_t archiving = 0;
  share::Waiting waiting;
};

class LoopShares {
 public:
  LoopShares(NodeShares& node, ApiContext& shard);
  ~LoopShares();

  // These four: any loop.
  [[nodiscard]] NodeShares& node() const { return *node_; }
  [[nodiscard]] ApiContext& shard() const { return *shard_; }
  [[nodiscard]] rt::Loop& loop() const { return shard_->loop(); }
  [[nodiscard]] std::shared_ptr<const Health> health() const { return health_.load(); }

  [[nodiscard]] Sessions& sessions() { return sessions_; }
  // The same object until the metadata changes.
  [[nodiscard]] std::shared_ptr<const GroupSettings> settings(const base::GroupId& group);
  // An error unless this broker leads the partition, or is opening it.
  [[nodiscard]] Problem check_leader(const base::TopicIdPartition& id) const;
  // Null when it is not there.
  [[nodiscard]] std::shared_ptr<SharePartition> find(const SharePartitionKey& key) const;
  [[nodiscard]] std::expected<std::shared_ptr<SharePartition>, Problem> find_or_make(
      const SharePartitionKey& key, base::PoolOwner owner);
  // Releases the session's locks, on all loops.
  rt::Task<> release(base::GroupId group, std::uint64_t session, share::Partitions partitions);

  // For share partitions and sessions. Nothing may be spawned once a stop is requested.
  [[nodiscard]] rt::Scope& scope() { return scope_; }
  [[nodiscard]] ShareCounts& counts() { return counts_; }
  [[nodiscard]] std::uint64_t next_load() { return ++loads_; }
  [[nodiscard]] PacedLog& log() { return log_; }
  [[nodiscard]] rt::Semaphore& letter_writes() { return letter_writes_; }
  [[nodiscard]] rt::Semaphore& outline_reads() { return outline_reads_; }
  // For the hashes of keys.
  [[nodiscard]] const base::SipKey& secret();
  // An empty cause: they go out again.
  void report_letters(const std::string& share_partition, const std::string& cause);
  // An empty cause: it is below its limit of waiting records again.
  void report_waiting_limit(const std::string& share_partition, const std::string& cause);

  // Share partitions that nobody uses make way.
  [[nodiscard]] bool crowded() const;

  void add_counts(ShareCounts& sum) const;
  void stop();
  rt::Task<> join();

 private:
  rt::Task<> drive(std::shared_ptr<SharePartition> partition, base::PoolOwner owner);
  rt::Task<> release_here(SharePartitionKey key, std::uint64_t session,
                          share::Partitions partitions);
  void publish_health();

  NodeShares* node_;
  ApiContext* shard_;
  std::weak_ptr<const metadata::Image> settings_of_;
  std::map<base::GroupId, std::shared_ptr<const GroupSettings>> settings_;
  ShareCounts counts_;
  std::uint64_t loads_ = 0;
  std::optional<base::SipKey> secret_;
  PacedLog log_;
  rt::Semaphore letter_writes_;
  rt::Semaphore outline_reads_;
  std::map<std::string, std::string> stuck_letters_;
  std::map<std::string, std::string> at_waiting_limit_;
  rt::Published<Health> health_;
  Sessions sessions_;
  std::map<SharePartitionKey, std::shared_ptr<SharePartition>> partitions_;
  rt::Scope scope_;  // last: its frames use the members above
};

// Any loop.
struct NodeShares {
  explicit NodeShares(BrokerServices& broker);
  ~NodeShares();
  [[nodiscard]] LoopShares& of(const ApiContext& shard) const {
    return *loops[shard.loop().index()];
  }

  std::size_t loaded_max;
  std::atomic<std::size_t> loaded = 0;  // share partitions, and the units of their schedules
  std::atomic<std::size_t> of_schedules = 0;
  base::PoolReserve loaded_reserve;
  std::size_t sessions_max;
  std::atomic<std::size_t> sessions = 0;
  std::atomic<std::size_t> session_partitions = 0;
  std::atomic<std::size_t> session_strays = 0;
  base::PoolReserve session_reserve;
  base::PoolReserve partition_reserve;
  base::PoolReserve stray_reserve;
  std::vector<std::unique_ptr<LoopShares>> loops;
};

}  // namespace moldau::broker::share_leader
