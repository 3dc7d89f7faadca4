// The base of the classes that each do one job of a Partition, and are its members. It lists all
// that they may use of the partition beyond its public methods. Used on the partition's loop only.
#pragma once

#include "base/ids.h"
#include "base/time.h"
#include "replica/partition_state.h"
#include "replica/replica.h"
#include "rt/task.h"
#include "storage/log_store.h"
#include "wire/error_code.h"

namespace moldau::broker {

class Partition;
class RemoteLog;
class ReplicaManager;
struct ReadOutcome;
struct Truncation;

// The inline methods are defined at the end of partition.h.
class PartitionPart {
 public:
  explicit PartitionPart(Partition& partition) : partition_(&partition) {}
  PartitionPart(const PartitionPart&) = delete;
  PartitionPart& operator=(const PartitionPart&) = delete;

 protected:
  ~PartitionPart() = default;

  [[nodiscard]] Partition& partition() const { return *partition_; }
  [[nodiscard]] inline ReplicaManager* replicas() const;
  [[nodiscard]] inline base::Instant now() const;
  // Returns null until the log is open.
  [[nodiscard]] inline storage::Log* log() const;
  // Returns the partition's log in tiered storage, or null. Unlike Partition::remote_log(), it also
  // returns one whose topic has turned tiered storage off.
  [[nodiscard]] inline RemoteLog* remote() const;
  [[nodiscard]] inline const replica::PartitionState& state() const;
  // Reports whether other brokers have replicas of the partition.
  [[nodiscard]] inline bool replicated() const;
  // Returns kNone when the replica has a log that it may serve.
  [[nodiscard]] inline wire::ErrorCode unavailable() const;
  // Fills `outcome` with the result that a read at `position` would have, without reading records.
  inline void check_position(const replica::FetchPosition& position, ReadOutcome& outcome) const;

  // The replica's state machine. It exists only while the log is open.
  [[nodiscard]] inline replica::Replica& core() const;
  // Carries out the actions that a call of core().step() has returned.
  inline void apply(const replica::Output& output);
  // These mark the start and the end of a withdrawal, in which the replica is offline for a repair
  // (replica_repair.h). Meanwhile the partition ignores the leader and ISR in the metadata, and so
  // becomes neither leader nor follower.
  inline void begin_withdrawal();
  inline void end_withdrawal();
  // Truncates the log of a replica that is neither leader nor follower. It does not inform core().
  [[clang::coro_wrapper]] inline rt::Task<storage::Result<void>> truncate_log(
      Truncation truncation);
  // Sleeps for that time, or until the partition stops.
  [[clang::coro_wrapper]] inline rt::Task<> pause_for(base::Duration time);

 private:
  Partition* partition_;
};

}  // namespace moldau::broker
