#include "replication/replica_fetchers.h"

#include "replication/leader_connection.h"
#include "replication/replica_fetcher.h"
#include "replication/replica_manager.h"

namespace moldau::broker {

ReplicaFetchers::ReplicaFetchers(ReplicaManager& replicas) : replicas_(&replicas) {}
ReplicaFetchers::~ReplicaFetchers() = default;

rt::Loop& ReplicaFetchers::loop() const { return replicas_->loop(); }

ReplicaFetchers& ReplicaFetchers::home_of(base::BrokerId leader) const {
  return *of_loops_.at(static_cast<std::size_t>(leader.value()) % of_loops_.size());
}

ReplicaFetcher& ReplicaFetchers::of_leader(base::BrokerId leader) {
  std::unique_ptr<ReplicaFetcher>& fetcher = fetchers_[leader];
  if (fetcher == nullptr) fetcher = std::make_unique<ReplicaFetcher>(*replicas_, leader);
  return *fetcher;
}

LeaderConnection* ReplicaFetchers::shared_connection(base::BrokerId leader) {
  ASSERT(&home_of(leader) == this);
  if (stopped_) return nullptr;
  std::unique_ptr<LeaderConnection>& connection = shared_[leader];
  if (connection == nullptr) {
    connection = std::make_unique<LeaderConnection>(*replicas_, leader, Sharing::kShared);
  }
  return connection.get();
}

rt::Task<> ReplicaFetchers::stop() {
  stopped_ = true;
  for (const auto& [leader, connection] : shared_) co_await connection->stop();
  for (const auto& [leader, fetcher] : fetchers_) co_await fetcher->stop();
}

}  // namespace moldau::broker
