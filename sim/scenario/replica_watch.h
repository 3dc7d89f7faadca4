// ReplicaWatch looks into all servers of a cluster, as no client can, and tells a ReplicaLedger for
// the quorum and for each partition what it finds: who believes whom to lead, how far the in-sync
// replicas are, and what their segment files hold. Servers whose metadata ends at the same offset
// must have the same. Called from outside the loops.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "metadata/image.h"
#include "replication/partition.h"
#include "sim/scenario/ledger.h"
#include "sim/scenario/replica_ledger.h"
#include "sim/scenario/servers.h"

namespace moldau::sim {

class ReplicaWatch {
 public:
  ReplicaWatch(const Servers& servers, Problems& problems);

  // At leaders and in-sync replicas; cheap enough for many times a second.
  void look();
  // At the committed records of all replicas.
  void compare_logs();
  // Why the replicas of a cluster that nobody writes to are not alike yet; empty when all end where
  // their leader does, and know that all of it is committed.
  [[nodiscard]] std::string lagging() const;
  // Where the replicas of a topic on this server are on their way back into the ISR.
  struct Rejoining {
    bool copying = false;    // one has some of the committed records
    bool caught_up = false;  // one has all, and its leader knows that
  };
  [[nodiscard]] Rejoining rejoining(std::size_t server, const base::TopicName& topic) const;
  // The disk has damaged a file of this server: what its files hold proves nothing.
  void spare(std::size_t server) { spared_.insert(server); }
  [[nodiscard]] const std::set<std::size_t>& spared() const { return spared_; }
  // An unclean election may take committed records of this topic.
  void spare(const base::TopicName& topic) { spared_topics_.insert(topic); }
  [[nodiscard]] bool is_spared(const base::TopicName& topic) const {
    return spared_topics_.contains(topic);
  }
  // Another cluster has taken the place of the one that it has watched.
  void forget();

  // By server, in order; of logs that are open and work.
  using Copies = std::map<std::size_t, const broker::Partition*>;

  [[nodiscard]] std::map<base::TopicIdPartition, Copies> all_copies() const;
  // By partition, the offset below which no replica has records on its disk. A partition is left
  // out while one of its replicas is down.
  using LocalStarts = std::map<base::PartitionIndex, base::Offset>;
  [[nodiscard]] LocalStarts local_starts(const base::TopicName& topic) const;
  ReplicaLedger& ledger(const base::TopicIdPartition& id, std::string_view topic);

 private:
  void look_at_image(std::size_t server);
  void look_at_leader(const broker::Partition& leader, const Copies& copies);
  void look_at_former(const FormerServer& former);
  void mark(std::size_t server, std::string_view name) const;

  const Servers* servers_;
  Problems* problems_;
  ReplicaLedger quorum_;
  std::map<base::TopicIdPartition, ReplicaLedger> partitions_;
  std::map<base::Offset, std::shared_ptr<const metadata::Image>> images_;  // the newest few
  std::vector<std::shared_ptr<const metadata::Image>> seen_;  // of each server, last time
  std::set<std::size_t> spared_;
  std::set<base::TopicName> spared_topics_;
};

[[nodiscard]] inline bool is_only_in_store(const ReplicaWatch::LocalStarts& starts,
                                           base::PartitionIndex partition, base::Offset offset) {
  const auto start = starts.find(partition);
  return start != starts.end() && offset < start->second;
}

}  // namespace moldau::sim
