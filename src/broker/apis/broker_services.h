// What handlers need of their node beyond their own loop. The node implements it, so that no module
// below the node has to know the node's class. Each method says from which loop it may be called.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "apis/api_context.h"
#include "apis/coordinator_topic.h"
#include "apis/health.h"
#include "controller_server/controller_driver.h"
#include "membership/metadata_publisher.h"
#include "membership/producer_ids.h"
#include "membership/session_lease.h"
#include "peers/controller_channel.h"
#include "quorum/raft_driver.h"
#include "replication/replication_services.h"
#include "server/authorizer.h"

namespace moldau::broker {

class ActivitySource;
class Feature;

using FeatureList = std::vector<std::unique_ptr<Feature>>;

class BrokerServices : public ReplicationServices {
 public:
  // Any loop.
  [[nodiscard]] std::size_t shard_count() const { return loops().size(); }
  [[nodiscard]] virtual ApiContext& shard(std::size_t index) const = 0;
  [[nodiscard]] virtual const ApiTable& apis() const = 0;
  // Handlers ask ApiContext::authorizer().
  [[nodiscard]] virtual const Authorizer& authorizer_without_acls() const = 0;
  // The image has what the cluster had committed when this node started.
  [[nodiscard]] virtual bool acls_loaded() const = 0;
  [[nodiscard]] virtual const std::string& cluster_id() const = 0;
  [[nodiscard]] virtual base::Offset image_offset() const = 0;
  [[nodiscard]] virtual std::int16_t kraft_level() const = 0;
  [[nodiscard]] virtual bool serving() const = 0;
  [[nodiscard]] virtual const SessionLease& session_lease() const = 0;
  // Asks each Feature.
  virtual rt::Task<> remove_awaited_topics(ApiContext* shard, std::set<base::TopicName>* names) = 0;

  // Loop 0.
  // For how long the broker has served clients; zero before that.
  [[nodiscard]] virtual base::Duration time_serving() const = 0;
  [[nodiscard]] virtual const FeatureList& features() const = 0;
  [[nodiscard]] virtual RaftDriver& raft() const = 0;
  // For longer than an election takes, the node has not heard of the quorum's leader.
  [[nodiscard]] virtual bool cut_off() const = 0;
  [[nodiscard]] virtual ControllerDriver& controller() const = 0;
  // For the requests that clients cause.
  [[nodiscard]] virtual ControllerChannel& controller_channel() = 0;
  [[nodiscard]] virtual MetadataPublisher& publisher() const = 0;
  [[nodiscard]] virtual ProducerIds& producer_ids() = 0;
  // Only with the broker role.
  [[nodiscard]] virtual CoordinatorTopic& offsets_topic() = 0;
  [[nodiscard]] virtual CoordinatorTopic& transactions_topic() = 0;
  [[nodiscard]] virtual CoordinatorTopic& share_state_topic() = 0;
  [[nodiscard]] virtual rt::Task<Health> health() = 0;
  [[nodiscard]] virtual ActivitySource& activity() const = 0;
  // Why the listeners could not take the key and trust stores that these layers name.
  [[nodiscard]] virtual rt::Task<std::expected<void, std::string>> try_tls(
      config::Layers layers) = 0;

 protected:
  ~BrokerServices() = default;
};

}  // namespace moldau::broker
