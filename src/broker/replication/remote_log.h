// The only interface through which the broker's core uses tiered storage. A RemoteStorage on each
// loop gives a RemoteLog to each partition that has records in the store (the S3 bucket or
// directory of tiered storage). Reads and searches below the local log start offset go through
// storage::Log instead. All calls come on the partition's loop.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "config/topic_config.h"
#include "metadata/image.h"
#include "replica/partition_state.h"
#include "replication/partition_feature.h"
#include "rt/task.h"
#include "storage/log.h"

namespace moldau::storage {
struct DroppedSearch;
struct ErasureGoal;
struct Seed;
}  // namespace moldau::storage

namespace moldau::broker {

// Objects that may have records which their topic has given up.
struct LeftObjects {
  std::string reason;    // a clause
  bool lasting = false;  // no broker removes them
};

// What an erasure looks for in the store, beside the objects of its topic's partitions.
struct SearchBeside {
  base::TopicId id;
  std::size_t tiered_partitions = 0;
  std::vector<base::TopicName> names;  // of the topic and its copies, whose rescued records count
  std::vector<base::TopicId> deleted;  // topics that have had its name or its records
  const storage::DroppedSearch* keys = nullptr;
};
struct FoundBeside {
  std::vector<LeftObjects> left;
  std::vector<std::string> restorers;  // the clusters that have restored the topic
};

// A partition of a copy of the erased topic, whose objects may have records that no read shows.
struct TrimmedCopy {
  base::TopicIdPartition id;
  base::Offset log_start{0};
  std::string remedy;  // a sentence, for an object that has other records too
};

// A partition's records in the store. The partition owns it, as one of its observers.
class RemoteLog : public PartitionObserver {
 public:
  // The methods of a partition that only its RemoteLog may call.
  class Owner {
   public:
    struct Facts {
      replica::PartitionState state;
      bool sole = false;             // The partition has no other replica.
      bool leads_with_loss = false;  // See ReplicaRepair::leads_with_loss().
      std::shared_ptr<const config::ProtectedConfig> config;
    };
    [[nodiscard]] virtual Facts facts() const = 0;
    // Wakes the reads that wait for a download.
    virtual void download_ended() = 0;
    // Makes the replica give up its role and be elected again. That is needed when the store has a
    // later leader epoch than the metadata, since only elections raise the epoch.
    virtual void ask_for_election() = 0;

   protected:
    ~Owner() = default;
  };

  // Returns false once the partition has stopped, or once the topic has turned tiered storage off,
  // so that all that is left to do is to delete its records from the store.
  [[nodiscard]] virtual bool is_tiered() const = 0;

  struct Extent {
    base::Offset log_start{0};
    base::Offset local_start{0};
    // The offset up to which records have been uploaded; -1 until the replica has read the store.
    base::Offset copied_upto{-1};
    std::uint64_t stored_bytes = 0;
    std::uint64_t uncopied_bytes = 0;
  };
  [[nodiscard]] virtual Extent extent() const = 0;

  // --- Before the replica leads: the store may have records that its log lacks
  // Whether the log must be compared with the store before the replica leads. With kTry the replica
  // leads anyway if the store does not respond soon, and with kMust it waits.
  enum class Check : std::uint8_t { kNone, kTry, kMust };
  enum class Verdict : std::uint8_t { kMayLead, kNotYet, kNeedsElection };
  // Returns which comparison with the store is needed before this replica leads. `registration` is
  // the partition's metadata that names it as the leader.
  [[nodiscard]] virtual Check check_for(const metadata::Partition& registration) const = 0;
  // Compares the log with the store. It may change the log, which must take no appends meanwhile.
  virtual rt::Task<Verdict> check_before_leading(base::LeaderEpoch epoch, Check check) = 0;
  // Makes the operations on the store that are under way end soon.
  virtual void interrupt() = 0;

  // Is called before a leader truncates committed records. Returns false if the store still has
  // records from `end` on.
  virtual rt::Task<bool> truncate(base::Offset end) = 0;
  // Is called when damage has taken records from the local log.
  virtual void log_damaged() = 0;

  // As a leader whose log has reached the goal of an erasure: has the store's objects replaced by
  // that log soon. The reason is empty once all older ones are gone.
  [[nodiscard]] virtual LeftObjects erase(const storage::ErasureGoal& goal) = 0;

  // --- As a follower
  // Passes on the high watermark of the leader's Fetch response.
  virtual void leader_has(base::Offset high_watermark) = 0;
  // Returns a seed: the offset, leader epochs and producer state, read from the store, with which
  // an empty log can begin at or above the leader's local log start offset.
  virtual rt::Task<std::expected<storage::Seed, std::string>> seed_from(
      base::Offset leader_local_start) = 0;
  // Drops all local records, and restarts the log from `seed`, a result of seed_from().
  virtual rt::Task<storage::Result<void>> begin_at(const storage::Seed* seed) = 0;
  // Reports whether a begin_at() was interrupted, so that the local log must be emptied.
  [[nodiscard]] virtual bool is_half_seeded() const = 0;
};

class RemoteStorage : public PartitionFeature {
 public:
  explicit RemoteStorage(bool enabled) : enabled_(enabled) {}

  // Returns this broker's remote.log.storage.system.enable. Not virtual, because each Fetch asks.
  [[nodiscard]] bool enabled() const { return enabled_; }
  // Returns the partition's remote log, or null if it needs none. It is called when the log is
  // open, and after each change of the settings until the result is not null.
  [[nodiscard]] virtual std::unique_ptr<RemoteLog> open(Partition& partition,
                                                        RemoteLog::Owner& owner) = 0;
  // Returns how long a fetch may wait for a download, whatever its own maximum wait is.
  [[nodiscard]] virtual base::Duration fetch_wait() const = 0;
  // Reports whether tiered storage is on and has not yet checked, since the broker's start, whether
  // the broker's disks are an older copy.
  [[nodiscard]] virtual bool awaits_comparison() const = 0;
  // Returns the objects with records of the topic that RemoteLog::erase() does not reach.
  virtual rt::Task<FoundBeside> search_beside(SearchBeside search) = 0;
  // Must be awaited after the partitions have stopped.
  virtual rt::Task<> stop() = 0;
  // Returns the objects that have a value of the keys below the log start of those partitions.
  virtual rt::Task<std::vector<LeftObjects>> search_trimmed(std::vector<TrimmedCopy> copies,
                                                            const storage::DroppedSearch* keys) = 0;

 private:
  bool enabled_;
};

}  // namespace moldau::broker
