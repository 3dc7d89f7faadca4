// What a running cluster says about itself, gathered for `cluster` and `check`: brokers with their
// data directories, topics, features, the metadata quorum. Plain values, so that what judges them
// needs no cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/admin.h"
#include "metadata/rack_loss.h"
#include "survey/min_isr.h"

namespace moldau::survey {

// In the single view of a routed listener, this id stands for all brokers.
inline constexpr base::BrokerId kSingleViewBroker{1'000'000'000};

struct LogDirFacts {
  std::string path;
  bool failed = false;
  std::int64_t data_bytes = 0;    // of the partitions
  std::int64_t total_bytes = -1;  // of the disk; -1 when the broker does not say
  std::int64_t free_bytes = -1;
  bool cordoned = false;
  std::size_t partitions = 0;
};

struct BrokerFacts {
  base::BrokerId id;
  std::string address;
  std::string rack;
  bool fenced = false;   // registered, but not there
  std::string problem;   // why it told nothing about its directories; empty when it did
  bool refused = false;  // it answered, with the problem
  std::vector<LogDirFacts> dirs;
  rt::Endpoint endpoint{};

  [[nodiscard]] bool unreachable() const { return !problem.empty() && !refused; }
};

struct PartitionCounts {
  std::size_t partitions = 0;
  std::size_t leaderless = 0;
  std::size_t short_of_replicas = 0;  // with a leader, without all replicas in sync
  std::size_t copying = 0;            // a move is adding a replica
};

struct ClusterFacts {
  std::string id;
  std::vector<BrokerFacts> brokers;       // by id
  std::vector<client::TopicInfo> topics;  // by name, internal ones too
  std::vector<client::FeatureLevel> features;
  // The entries at the end of `topics` that ACLs hide. No request takes their made-up names.
  MinIsrs hidden{};

  [[nodiscard]] PartitionCounts partitions() const;
  [[nodiscard]] metadata::NodeRacks racks() const;
  [[nodiscard]] std::span<const client::TopicInfo> visible_topics() const {
    return std::span(topics).first(topics.size() - hidden.size());
  }
};

// Adds the topics that the user may not describe. Apache Kafka reports none.
[[nodiscard]] rt::Task<client::ClientResult<void>> add_hidden_topics(client::Cluster* cluster,
                                                                     ClusterFacts* facts);

// Asks each broker that is not fenced, and has no `problem` yet.
rt::Task<> add_dirs(client::Cluster& cluster, std::vector<BrokerFacts>& brokers);

// The data directories need Describe on the cluster.
[[nodiscard]] rt::Task<client::ClientResult<ClusterFacts>> cluster_facts(client::Cluster& cluster,
                                                                         bool with_dirs = true);

// Since this voter or observer last had all records; nothing when it never did. By the time that
// the leader tells, not by this machine's clock.
[[nodiscard]] std::optional<base::Duration> time_behind(
    const wire::DescribeQuorumResponse::PartitionData& quorum,
    const wire::DescribeQuorumResponse::ReplicaState& replica);

// "4.3-IV0" for a level of metadata.version, else the level.
[[nodiscard]] std::string level_text(const std::string& feature, std::int16_t level);

}  // namespace moldau::survey
