// ReadBack reads mirror partitions from disk during the checks before a switchover, to find corrupt
// data. A log detects damage only where it is read, and a standby cluster may never have had a
// consumer. Each event loop has one ReadBack for the partitions that it leads.
#pragma once

#include <map>
#include <set>

#include "link_state/linked_topic.h"
#include "replication/replica_manager.h"
#include "rt/scope.h"

namespace moldau::linker {

class ReadBack {
 public:
  explicit ReadBack(broker::ReplicaManager& replicas) : replicas_(&replicas) {}

  // Writes into `report` the result of a read of its partition that began at or after `since`. If
  // there is none, it sets `report.checking` and makes sure that a read is queued in `scope`.
  void check(links::PartitionReport& report, base::Instant since, rt::Scope& scope);

 private:
  struct Read {
    base::Instant began;
    // True if the entire log was read.
    bool whole = false;
  };

  rt::Task<> run(const rt::Scope* scope);
  rt::Task<bool> read(base::TopicIdPartition id, const rt::Scope* scope);

  broker::ReplicaManager* replicas_;
  // The partitions that are queued or being read. run() continues until the set is empty.
  std::set<base::TopicIdPartition> waiting_;
  std::map<base::TopicIdPartition, Read> done_;
  base::Instant deadline_;
  // How many more calls of Log::read() may be made even if `deadline_` has passed.
  std::int64_t sure_reads_ = 0;
};

}  // namespace moldau::linker
