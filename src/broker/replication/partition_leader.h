// PartitionLeader is a leader's side of replication: it checks and counts the fetches of followers,
// wakes their fetch sessions, and acts on followers that cannot reach this broker. It is a member
// of its Partition in every role, and used on that partition's loop only.
#pragma once

#include <string_view>
#include <vector>

#include "base/ids.h"
#include "metadata/image.h"
#include "replica/reachability.h"
#include "replica/replica.h"
#include "replication/partition_part.h"
#include "rt/task.h"

namespace moldau::broker {

// Informs a follower's fetch session of each change of one partition, until leave() is called.
class FollowerWatch {
 public:
  FollowerWatch() = default;
  FollowerWatch(const FollowerWatch&) = delete;
  FollowerWatch& operator=(const FollowerWatch&) = delete;
  // Returns null when no partition is watched, or the partition is gone.
  [[nodiscard]] Partition* partition() const { return partition_; }
  void leave();

  // Is called when the partition has changed. `urgent` means that a waiting Fetch should be woken.
  // This method and displaced() are called while the partition is in the middle of an update.
  virtual void partition_changed(bool urgent) = 0;
  // Is called when another fetch session of the same follower has replaced this watch.
  virtual void displaced() = 0;

 protected:
  ~FollowerWatch() { leave(); }

 private:
  friend class PartitionLeader;
  Partition* partition_ = nullptr;
  base::BrokerId follower_{-1};
};

class PartitionLeader : private PartitionPart {
 public:
  using PartitionPart::PartitionPart;

  // Checks a follower's fetch position. Returns the outcome that a read at that position would
  // have, without reading records.
  [[nodiscard]] ReadOutcome check_fetch(const replica::FetchPosition& position);
  // Records that the follower has everything below `position`, which check_fetch() has accepted.
  void follower_fetched(const replica::FetchPosition& position, base::Offset log_start,
                        bool lacks_space);
  // Registers the watch, in place of an earlier one of the same follower.
  void watch_for(base::BrokerId follower, FollowerWatch& watch);
  // Calls FollowerWatch::partition_changed() of each watch.
  void notify_followers(bool urgent);
  // Makes all watches leave, because the partition is being destroyed.
  void drop_watches();

  [[nodiscard]] bool is_in_sync(base::BrokerId replica) const;
  // Reports whether leader.replication.throttled.replicas names this replica.
  [[nodiscard]] bool is_throttled() const;
  // Returns the follower that a consumer in this rack should read from, or -1 for this leader
  // (KIP-392).
  [[nodiscard]] base::BrokerId replica_in_rack(std::string_view rack, base::Offset offset) const;
  // Passes the followers' broker epochs, and which of those brokers are active, to the replica's
  // state machine (replica::Replica).
  void brokers_changed(const metadata::Image& image);
  // Passes the controller's response to an AlterPartition request to the replica's state machine.
  void altered(const replica::AlterPartitionAnswer& answer);
  // As in Kafka, the metrics leave out what the controller changes by itself: for a broker that
  // stops, or at the end of a move.
  void count_isr_change(const replica::Output& output);

  // Drops silent followers from the ISR, hands the leadership over, or ends a handover.
  void apply_reachability(const metadata::Image& image,
                          const replica::ReachabilityVerdict& verdict);
  // Reports whether the replica gave up the leadership because other brokers could not reach it,
  // and the present leader has not reached it since.
  [[nodiscard]] bool handed_over() const { return handed_over_; }
  void end_handover() { handed_over_ = false; }

 private:
  friend class FollowerWatch;
  static rt::Task<> load_log_of(ReplicaManager* replicas, base::TopicIdPartition id);

  std::vector<FollowerWatch*> followers_;
  std::uint16_t isr_size_ = 0;
  std::uint16_t asked_isr_size_ = 0;  // 0: the leader has asked for no change since the last one
  bool loading_ = false;              // load_log_of() is running
  bool handed_over_ = false;
};

}  // namespace moldau::broker
