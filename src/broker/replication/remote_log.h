// All that the core knows of tiered storage: a RemoteStorage on each loop gives a RemoteLog to each
// partition that has records in a store. Reads and searches below the local start go through
// storage::Log. All calls come on the partition's loop.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "config/topic_config.h"
#include "metadata/image.h"
#include "replica/partition_state.h"
#include "replication/partition_feature.h"
#include "rt/task.h"
#include "storage/log.h"

namespace moldau::storage {
struct Seed;
}

namespace moldau::broker {

// A partition's records in the store. The partition owns it, as one of its observers.
class RemoteLog : public PartitionObserver {
 public:
  // What a partition offers to its remote log alone.
  class Owner {
   public:
    struct Facts {
      replica::PartitionState state;
      bool sole = false;             // it has no other replica
      bool leads_with_loss = false;  // no other replica can have what it has lost
      std::shared_ptr<const config::TopicConfig> config;
    };
    [[nodiscard]] virtual Facts facts() const = 0;
    // Wakes the reads that wait.
    virtual void download_ended() = 0;
    // The store has a later leader epoch than the metadata, and only elections raise that.
    virtual void ask_for_election() = 0;

   protected:
    ~Owner() = default;
  };

  // False once the partition has stopped, or the topic's tier is off and only deletions are left.
  [[nodiscard]] virtual bool is_tiered() const = 0;

  struct Extent {
    base::Offset log_start{0};
    base::Offset local_start{0};
    base::Offset copied_upto{-1};  // -1 until the replica has read the store
    std::uint64_t stored_bytes = 0;
    std::uint64_t uncopied_bytes = 0;
  };
  [[nodiscard]] virtual Extent extent() const = 0;

  // --- Before the replica leads: the store may have records that its log lacks
  enum class Check : std::uint8_t { kNone, kTry, kMust };
  enum class Verdict : std::uint8_t { kMayLead, kNotYet, kNeedsElection };
  // For a registration that names this replica as the leader.
  [[nodiscard]] virtual Check check_for(const metadata::Partition& registration) const = 0;
  // It may change the log, which must take no appends meanwhile.
  virtual rt::Task<Verdict> check_before_leading(base::LeaderEpoch epoch, Check check) = 0;
  // Whatever uses the store at present ends soon.
  virtual void interrupt() = 0;

  // Before a leader truncates committed records. False when the store keeps some from `end` on.
  virtual rt::Task<bool> truncate(base::Offset end) = 0;
  // Damage has taken records from the local log.
  virtual void log_damaged() = 0;

  // --- As a follower
  virtual void leader_has(base::Offset high_watermark) = 0;
  // Where an empty log can begin, at or above the leader's local start.
  virtual rt::Task<std::expected<storage::Seed, std::string>> seed_from(
      base::Offset leader_local_start) = 0;
  // Drops all local records.
  virtual rt::Task<storage::Result<void>> begin_at(const storage::Seed* seed) = 0;
  // A begin_at() was cut short, so the local log must be emptied.
  [[nodiscard]] virtual bool is_half_seeded() const = 0;
};

class RemoteStorage : public PartitionFeature {
 public:
  explicit RemoteStorage(bool enabled) : enabled_(enabled) {}

  // remote.log.storage.system.enable of this broker. Not virtual, because Fetch asks.
  [[nodiscard]] bool enabled() const { return enabled_; }
  // Asked when the log is open, and after each change of its settings until the result is not null.
  [[nodiscard]] virtual std::unique_ptr<RemoteLog> open(Partition& partition,
                                                        RemoteLog::Owner& owner) = 0;
  // How long a fetch may wait for a download, whatever its own wait is.
  [[nodiscard]] virtual base::Duration fetch_wait() const = 0;
  // The tier is on, and has not shown since the broker's start whether its disks have gone back.
  [[nodiscard]] virtual bool awaits_comparison() const = 0;
  // After the partitions have stopped.
  virtual rt::Task<> stop() = 0;

 private:
  bool enabled_;
};

}  // namespace moldau::broker
