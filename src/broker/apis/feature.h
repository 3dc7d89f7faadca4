// Feature is how a module of the layer above plugs into a node. The node calls the hooks in the
// order of their declaration, on loop 0 unless a hook says otherwise. Every node has every feature,
// and node/features.cc has their order.
//
// A feature is constructed before storage is open, when the shards exist and no task runs. The
// hooks of a stop also follow a start that has failed, even before start() was called.
//
// A simulated crash calls no hook. It destroys the listeners with their requests, then the
// features, then the shards with their partitions, the controller channels and storage. So a
// feature's tasks may hold on to those. The destructors of partitions, and of requests from clients
// inside the node (which a shard owns), must not use a feature.
#pragma once

#include <cstddef>
#include <expected>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "apis/broker_services.h"
#include "apis/health.h"
#include "apis/metric_family.h"
#include "apis/served_apis.h"
#include "base/limit_use.h"
#include "replication/replica_manager.h"
#include "rt/task.h"
#include "wire/unknown_tag.h"

namespace moldau::broker {

class Feature {
 public:
  Feature() = default;
  Feature(const Feature&) = delete;
  Feature& operator=(const Feature&) = delete;
  virtual ~Feature();

  virtual void add_apis(ApiTable& /*table*/) {}
  // The feature's part in the partitions of one loop, or null. The replica manager owns it, so it
  // outlives the feature and the partitions. Called for each loop, before any task runs.
  [[nodiscard]] virtual std::unique_ptr<PartitionFeature> for_partitions(
      ReplicaManager& /*replicas*/) {
    return nullptr;
  }
  // The data directories are open, and no listener is. An error ends the node's start.
  virtual rt::Task<std::expected<void, std::string>> start();

  // These three are called only on brokers.
  // The metadata has caught up, and the partitions are about to open.
  virtual void caught_up() {}
  // The broker is unfenced, and its listeners serve clients.
  virtual void began_serving() {}
  // All loops have applied a new metadata image. Only while the broker serves.
  virtual void image_applied() {}

  // The last chance to use the cluster, for a few seconds. A node that has failed skips it.
  virtual rt::Task<> flush();
  // The feature begins no new work. The broker hands its partitions over next.
  virtual void stop() {}
  // On each loop, before its partitions stop.
  virtual rt::Task<> stop_on_loop(ApiContext* shard);
  // The partitions have stopped and the controller channels are shut, so no task waits for them.
  virtual rt::Task<> join();
  // No request runs any more. Storage closes next.
  virtual rt::Task<> close();

  // On any loop, before topics are created because a client has asked for their metadata. It
  // removes the names of the topics that the feature is going to create.
  virtual rt::Task<> remove_awaited_topics(ApiContext* shard, std::set<base::TopicName>* names);

  // The tagged fields of heartbeats. A feature appends its own, with rising numbers.
  // The broker is about to send a heartbeat.
  virtual void add_to_heartbeat(wire::UnknownTags& /*request*/) {}
  // The active controller has accepted a heartbeat of that broker.
  virtual void respond_to_heartbeat(base::BrokerId /*broker*/, const wire::UnknownTags& /*request*/,
                                    wire::UnknownTags& /*response*/) {}
  // The broker has received a response without an error.
  virtual void heartbeat_accepted(const wire::UnknownTags& /*response*/) {}

  // A client has asked the broker for its health, with a DescribeLogDirs request.
  virtual void add_beside_health(wire::UnknownTags& /*response*/) const {}
  // For /readyz and `moldau check`, while the node serves.
  virtual void check_health(Health& /*health*/) const {}
  // On each loop, at any time. Only loop 0 adds what the loops share.
  virtual void add_limits(std::size_t /*loop*/, std::vector<base::LimitUse>& /*of_loop*/,
                          std::vector<base::LimitUse>& /*of_node*/) const {}
  // At any time, also before start(). Must not wait for another node.
  virtual rt::Task<MetricFamilies> metrics();
};

// One T(shard) for each loop. Each is used only on its own loop.
template <class T>
class PerLoop {
 public:
  explicit PerLoop(const BrokerServices& broker) {
    for (std::size_t i = 0; i < broker.shard_count(); ++i) {
      states_.push_back(std::make_unique<T>(broker.shard(i)));
    }
  }

  [[nodiscard]] T& of(const ApiContext& shard) const {
    ASSERT(shard.loop().is_current());
    return *states_[shard.loop().index()];
  }

 private:
  std::vector<std::unique_ptr<T>> states_;
};

}  // namespace moldau::broker
