// How a link reaches its source: as an ordinary Kafka client, so the source may be Apache Kafka, or
// lie behind one address. One loop.
#pragma once

#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "config/residency.h"
#include "links/description.h"
#include "links/link_spec.h"
#include "replication/replica_manager.h"
#include "rt/scope.h"

namespace moldau::linker {

// The error is a sentence without a secret. Of this node's files only the key file is read.
rt::Task<std::expected<client::ClusterOptions, std::string>> source_options(
    rt::Loop* loop, const config::BrokerConfig* node, links::LinkSpec link,
    config::LinkCaller caller);

// As this node, on the inter-broker listener; nothing while the node is not registered.
[[nodiscard]] std::optional<client::ClusterOptions> own_options(broker::ReplicaManager& replicas);

// A client of this cluster that is made when it is first needed.
class OwnCluster {
 public:
  explicit OwnCluster(broker::ReplicaManager& replicas) : replicas_(&replicas) {}

  // Null while there can be none, and after close().
  [[nodiscard]] client::Cluster* get();
  rt::Task<> close();

 private:
  broker::ReplicaManager* replicas_;
  std::unique_ptr<client::Cluster> cluster_;
  bool closed_ = false;
};

// A client for one command, whose calls all end at a deadline.
class BriefSource {
 public:
  BriefSource(rt::Loop& loop, client::ClusterOptions options, base::Duration time);

  [[nodiscard]] client::Cluster* get() { return &cluster_; }
  // The source has responded: the next step gets its own time.
  void allow(base::Duration time) { deadline_ = cluster_.loop().now() + time; }
  rt::Task<> close();

 private:
  rt::Task<> close_at_deadline();

  client::Cluster cluster_;
  base::Instant deadline_;
  rt::Scope scope_;  // last: its frame uses the cluster
};

enum class Edge : std::uint8_t { kStart, kEnd, kStableEnd };

// Of all partitions of these topics, by the leaders that the cluster knows; -1 where none has told.
rt::Task<links::EndsByTopic> offsets_at(client::Cluster* cluster,
                                        std::vector<base::TopicName> topics, Edge edge);

}  // namespace moldau::linker
