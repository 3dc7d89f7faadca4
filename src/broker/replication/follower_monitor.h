// FollowerMonitor drives replica::Reachability for a node. Each round it collects from the loops
// which brokers have sent a fetch, probes quiet followers, and calls back the brokers that probed
// this one. Partitions are visited only during a fault. While a follower is quiet all loops are
// asked, so that a stalled loop delays the round and the core does not blame the follower for it.
// Lives on loop 0.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "peers/peer_channel.h"
#include "replica/reachability.h"
#include "replication/follower_tally.h"
#include "replication/replication_services.h"
#include "rt/scope.h"

namespace moldau::broker {

class ReplicaManager;

class FollowerMonitor {
 public:
  // `managers` has one entry for each loop, in the order of the loops.
  FollowerMonitor(std::vector<ReplicaManager*> managers,
                  std::function<base::Duration()> session_timeout);

  // Must be awaited before the managers stop.
  rt::Task<> stop();

 private:
  struct Link {
    std::unique_ptr<PeerChannel> channel;
    // The deadline of the request in flight, of which there is at most one.
    base::Instant deadline = base::kNever;
  };

  rt::Task<> run();
  rt::Task<> run_round();
  void read_metadata();
  void send(base::BrokerId to, bool probe);
  rt::Task<> exchange(base::BrokerId to, bool probe);
  void log_changes(const replica::ReachabilityVerdict& verdict) const;
  rt::Task<> apply(replica::ReachabilityVerdict verdict);

  std::vector<ReplicaManager*> managers_;
  std::function<base::Duration()> session_timeout_;
  replica::Reachability core_;
  replica::ReachabilityRound round_;
  FollowerTally tally_;
  replica::ReachabilityVerdict applied_;
  base::Instant applied_at_;
  bool has_handed_over_ = false;
  bool misses_follower_ = false;
  std::map<base::BrokerId, Link> links_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
