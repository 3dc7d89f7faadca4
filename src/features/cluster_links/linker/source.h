// The clients and basic requests with which a link reaches its source cluster. A link connects as
// an ordinary Kafka client, so the source may be Apache Kafka, or be reachable through a single
// address. Each object is used on one event loop.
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
#include "wire/special_values.h"

namespace moldau::linker {

// Builds the client options for a link's source from the link's settings. An error message never
// contains a secret. The only local file that may be read is moldau.links.key.file.
rt::Task<std::expected<client::ClusterOptions, std::string>> source_options(
    rt::Loop* loop, const config::BrokerConfig* node, links::LinkSpec link,
    config::LinkCaller caller);

// Returns client options for connecting to this cluster as this broker, on the inter-broker
// listener. Returns nullopt while the broker is not registered.
[[nodiscard]] std::optional<client::ClusterOptions> own_options(broker::ReplicaManager& replicas);

// Holds a Kafka client for this broker's own cluster, and creates it on first use.
class LocalClient {
 public:
  explicit LocalClient(broker::ReplicaManager& replicas) : replicas_(&replicas) {}

  // Returns the client. Returns null if this broker is not registered yet, and after close().
  [[nodiscard]] client::Cluster* get();
  rt::Task<> close();

 private:
  broker::ReplicaManager* replicas_;
  std::unique_ptr<client::Cluster> cluster_;
  bool closed_ = false;
};

// A client of a source cluster for a single command. It closes itself after `time`, which ends all
// its pending calls.
class ShortLivedClient {
 public:
  ShortLivedClient(rt::Loop& loop, client::ClusterOptions options, base::Duration time);

  [[nodiscard]] client::Cluster* get() { return &cluster_; }
  // Moves the deadline to `time` from now. Callers use it to give the next step its own timeout
  // once the source has responded.
  void allow(base::Duration time) { deadline_ = cluster_.loop().now() + time; }
  rt::Task<> close();

 private:
  rt::Task<> close_at_deadline();

  client::Cluster cluster_;
  base::Instant deadline_;
  // Declared last, because its coroutine uses `cluster_`.
  rt::Scope scope_;
};

// Selects the log start offset, the high watermark or the last stable offset.
enum class Edge : std::uint8_t { kStart, kEnd, kStableEnd };

// Sends ListOffsets for all partitions of `topics` to the leaders in the client's cached metadata.
// An offset is -1 if its leader did not report it. For a topic in `since`, the result is instead
// the first offset at or after that timestamp, or INT64_MAX if there is none.
rt::Task<links::EndsByTopic> offsets_at(client::Cluster* cluster,
                                        std::vector<base::TopicName> topics, Edge edge,
                                        std::map<base::TopicName, base::Timestamp> since = {});

// Returns the bytes that a partition takes on `broker`, according to DescribeLogDirs. Returns -1 if
// the broker does not report them, for example because the link's principal may not describe the
// cluster.
rt::Task<std::int64_t> size_on_disk(client::Cluster* cluster, base::BrokerId broker,
                                    base::TopicPartition id);

struct WantedBatches {
  base::TopicName topic;
  base::TopicId topic_id;
  base::PartitionIndex partition;
  base::Offset from;
  std::int32_t bytes_min = 0;
  // The first batch is returned even if it is larger than this.
  std::int32_t bytes_max = 1;
};

// Sends one fetch to the partition's leader in the client's cached metadata. Returns the batches,
// or an error message for the operator.
rt::Task<std::expected<links::Batches, std::string>> fetch_batches(client::Cluster* cluster,
                                                                   WantedBatches wanted);
// Returns the batches in the response to a fetch of one partition, or an error message for the
// operator.
[[nodiscard]] std::expected<links::Batches, std::string> batches_in(
    const client::ClientResult<wire::FetchResponse>& response);

}  // namespace moldau::linker
