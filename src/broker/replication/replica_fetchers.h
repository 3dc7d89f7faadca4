// ReplicaFetchers holds what one loop needs to follow other brokers: its ReplicaFetcher for each
// leader, and those connections to leaders that it runs for all loops. One loop.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "rt/loop.h"
#include "rt/task.h"

namespace moldau::broker {

class LeaderConnection;
class ReplicaFetcher;
class ReplicaManager;

class ReplicaFetchers {
 public:
  explicit ReplicaFetchers(ReplicaManager& replicas);
  ~ReplicaFetchers();

  // Must be called before the first partition is made, with those of all loops in their order.
  void set_loops(std::vector<ReplicaFetchers*> of_loops) { of_loops_ = std::move(of_loops); }
  // These two may be called on any loop. home_of() returns who runs the shared connection.
  [[nodiscard]] rt::Loop& loop() const;
  [[nodiscard]] ReplicaFetchers& home_of(base::BrokerId leader) const;

  [[nodiscard]] ReplicaFetcher& of_leader(base::BrokerId leader);
  // Returns null once this loop stops: loops stop one after the other.
  [[nodiscard]] LeaderConnection* shared_connection(base::BrokerId leader);
  rt::Task<> stop();

 private:
  ReplicaManager* replicas_;
  std::vector<ReplicaFetchers*> of_loops_;
  std::map<base::BrokerId, std::unique_ptr<ReplicaFetcher>> fetchers_;
  std::map<base::BrokerId, std::unique_ptr<LeaderConnection>> shared_;
  bool stopped_ = false;
};

}  // namespace moldau::broker
