// ReplicaDirectories tells the controller in which data directory of this broker a replica lies, so
// that it knows whose leadership a failed directory ends. It goes on until the controller has
// answered; of a replica that moved meanwhile, the newest directory counts. Lives on loop 0.
// Source: KIP-858; server/.../AssignmentsManager.java (4.4).
#pragma once

#include <functional>
#include <map>

#include "base/ids.h"
#include "peers/controller_channel.h"
#include "rt/scope.h"

namespace moldau::broker {

class ReplicaDirectories {
 public:
  ReplicaDirectories(rt::Loop& loop, ControllerChannel& controller, base::BrokerId node_id,
                     std::function<base::BrokerEpoch()> broker_epoch)
      : loop_(&loop),
        controller_(&controller),
        node_id_(node_id),
        broker_epoch_(std::move(broker_epoch)),
        scope_(loop) {}

  void tell(const base::TopicIdPartition& replica, const base::DirectoryId& directory);
  rt::Task<> stop() { co_await scope_.stop_and_join(); }

 private:
  using Directories = std::map<base::TopicIdPartition, base::DirectoryId>;

  rt::Task<> run();
  rt::Task<bool> send(const Directories& replicas);

  rt::Loop* loop_;
  ControllerChannel* controller_;
  base::BrokerId node_id_;
  std::function<base::BrokerEpoch()> broker_epoch_;
  Directories untold_;
  bool running_ = false;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
