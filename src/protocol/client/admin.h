// Admin asks a cluster to change or describe itself: topics, configs, brokers, the quorum. Each
// call goes to any broker (which passes changes on to the controller), tries again while that can
// help, and yields one result per named thing: a refusal of one leaves the others. Messages are
// whole sentences for people. One loop. Holds nothing but the Cluster, which outlives it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "client/attempts.h"
#include "client/client_error.h"
#include "client/cluster.h"
#include "rt/task.h"
#include "wire/describe_cluster_response.h"
#include "wire/describe_log_dirs_response.h"
#include "wire/describe_quorum_response.h"

namespace moldau::client {

struct NewTopic {
  base::TopicName name;
  std::int32_t partitions = -1;          // -1: the cluster's default
  std::int16_t replication_factor = -1;  // -1: the cluster's default
  std::vector<std::pair<std::string, std::string>> configs;
};

struct TopicOutcome {
  base::TopicName name;
  ClientResult<base::TopicId> result;
};

struct TopicDescription {
  base::TopicName name;
  ClientResult<TopicInfo> info;
};

// Numbers are the protocol's.
enum class ConfigResource : std::int8_t {
  kTopic = 2,
  kBroker = 4,
  kBrokerLogger = 8,
  kClientMetrics = 16,
  kGroup = 32,
};

struct OffsetRange {
  base::Offset earliest;
  base::Offset latest;
};

// The levels of one feature: what is in force in the cluster, and what the broker that answered
// could serve.
struct FeatureLevel {
  std::string name;
  std::int16_t finalized = 0;
  std::int16_t supported_max = 0;
};

class Admin {
 public:
  using LogDir = wire::DescribeLogDirsResponse::DescribeLogDirsResult;
  using LogStarts = std::map<base::PartitionIndex, ClientResult<base::Offset>>;
  using MetadataTest = std::function<bool(const wire::MetadataResponse::MetadataResponseTopic&)>;

  explicit Admin(Cluster& cluster) : cluster_(&cluster) {}

  rt::Task<ClientResult<std::vector<TopicOutcome>>> create_topics(std::vector<NewTopic> topics,
                                                                  bool validate_only = false);
  rt::Task<ClientResult<std::vector<TopicOutcome>>> delete_topics(
      std::vector<base::TopicName> names);
  // `count` partitions in all, which is more than there are. Outcomes have no id.
  rt::Task<ClientResult<std::vector<TopicOutcome>>> create_partitions(
      std::vector<base::TopicName> names, std::int32_t count, bool validate_only = false);
  // All topics, by name.
  rt::Task<ClientResult<std::vector<TopicInfo>>> list_topics();
  // In the order asked for.
  rt::Task<ClientResult<std::vector<TopicDescription>>> describe_topics(
      std::vector<base::TopicName> names);
  // Brokers learn a change some time after the controller has confirmed it. Waits until these
  // topics pass the test in the metadata of every broker that responds; false if they do not
  // within the cluster's `patience`.
  rt::Task<bool> await_metadata(std::vector<base::TopicName> names, MetadataTest test);
  // One result a partition, by its index: some may have no leader that could tell.
  rt::Task<std::vector<ClientResult<OffsetRange>>> offsets(TopicInfo topic);
  // For each partition the first offset whose record is not older; none when all are. With
  // `read_committed` a partition ends where its first open transaction begins.
  rt::Task<std::vector<ClientResult<std::optional<base::Offset>>>> offsets_at(
      TopicInfo topic, base::Timestamp timestamp, bool read_committed = false);
  // Deletes the records below these offsets, of partitions that the topic has; yields where each
  // log begins then.
  rt::Task<LogStarts> delete_records(TopicInfo topic,
                                     std::map<base::PartitionIndex, base::Offset> before);
  // With the brokers that are registered and not there, where the cluster tells.
  rt::Task<ClientResult<wire::DescribeClusterResponse>> cluster();
  // By name.
  rt::Task<ClientResult<std::vector<FeatureLevel>>> features();
  // The data directories of a broker, with the sizes of its partitions.
  rt::Task<ClientResult<std::vector<LogDir>>> log_dirs(base::BrokerId broker);
  // The metadata quorum's partition.
  rt::Task<ClientResult<wire::DescribeQuorumResponse>> quorum();

 private:
  using Offsets = std::vector<ClientResult<std::optional<base::Offset>>>;
  rt::Task<Offsets> offsets_once(TopicInfo topic, base::Timestamp timestamp, bool read_committed);
  rt::Task<LogStarts> delete_records_once(TopicInfo topic,
                                          std::map<base::PartitionIndex, base::Offset> before);
  // Pauses, and then reads the topic's leaders anew. False when the deadline is over.
  rt::Task<bool> find_leaders_again(TopicInfo* topic, Attempts* attempts);

  Cluster* cluster_;
};

}  // namespace moldau::client
