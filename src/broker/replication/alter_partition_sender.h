// AlterPartitionSender takes the ISR changes of one loop's partitions to the controller (KIP-497).
// One request is in flight, and the changes that come meanwhile share the next one: a broker that
// returns changes thousands of ISRs, and each request costs the controller a commit. One loop.
#pragma once

#include <map>

#include "base/ids.h"
#include "replica/replica.h"
#include "rt/scope.h"

namespace moldau::broker {

class ReplicaManager;

class AlterPartitionSender {
 public:
  AlterPartitionSender(ReplicaManager& replicas, rt::Loop& loop)
      : replicas_(&replicas), scope_(loop) {}

  // Queues the change, in place of an unsent one of the same partition. The outcome goes to
  // PartitionLeader::altered().
  void send(const base::TopicIdPartition& id, replica::AlterPartition change);
  rt::Task<> stop() { co_await scope_.stop_and_join(); }

 private:
  using Changes = std::map<base::TopicIdPartition, replica::AlterPartition>;

  rt::Task<> run();
  rt::Task<> send_batch(Changes changes);

  ReplicaManager* replicas_;
  Changes unsent_;
  bool running_ = false;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
