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
#include "links/batches.h"
#include "links/description.h"
#include "links/link_spec.h"
#include "replication/replica_manager.h"
#include "rt/scope.h"
#include "wire/fetch_response.h"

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
// A topic in `since` starts with its first record of that time, or at INT64_MAX if it has none.
rt::Task<links::EndsByTopic> offsets_at(client::Cluster* cluster,
                                        std::vector<base::TopicName> topics, Edge edge,
                                        std::map<base::TopicName, base::Timestamp> since = {});

// -1 if the broker does not tell, as when the link's principal may not describe the cluster.
rt::Task<std::int64_t> size_on_disk(client::Cluster* cluster, base::BrokerId broker,
                                    base::TopicPartition id);

inline constexpr std::int16_t kFetchByNameVersion = 12;  // the last one with names

struct WantedBatches {
  base::TopicName topic;
  base::TopicId topic_id;
  base::PartitionIndex partition;
  base::Offset from;
  std::int32_t bytes_min = 0;
  std::int32_t bytes_max = 1;  // a first batch comes in any case
};

// One fetch from the leader that the cluster knows. The errors of both are sentences.
rt::Task<std::expected<links::Batches, std::string>> fetch_batches(client::Cluster* cluster,
                                                                   WantedBatches wanted);
// Of the response to a fetch of one partition.
[[nodiscard]] std::expected<links::Batches, std::string> batches_in(
    const client::ClientResult<wire::FetchResponse>& response);

}  // namespace moldau::linker
