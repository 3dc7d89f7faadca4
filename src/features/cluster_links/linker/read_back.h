// ReadBack reads the mirrors that one loop leads from their files while a switchover looks. A log
// finds damage only where somebody reads, and nobody may ever have read a standby. One loop.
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

  // Reports on a read that has begun after `since`, and starts one in `scope` if there is none.
  void check(links::PartitionReport& report, base::Instant since, rt::Scope& scope);

 private:
  struct Read {
    base::Instant began;
    bool whole = false;
  };

  rt::Task<> run(const rt::Scope* scope);
  rt::Task<bool> read(base::TopicIdPartition id, const rt::Scope* scope);

  broker::ReplicaManager* replicas_;
  std::set<base::TopicIdPartition> waiting_;  // run() goes on while there is one
  std::map<base::TopicIdPartition, Read> done_;
  base::Instant deadline_;
  std::int64_t sure_reads_ = 0;  // that may still begin after the deadline
};

}  // namespace moldau::linker
