#include "survey/cluster_facts.h"

#include <algorithm>

#include "metadata/metadata_version.h"
#include "metadata/rack_tags.h"
#include "rt/call_all.h"
#include "wire/hidden_topics.h"
#include "wire/metadata_request.h"

namespace moldau::survey {
namespace {

LogDirFacts facts_of(const client::Admin::LogDir& said) {
  LogDirFacts facts{.path = said.log_dir,
                    .failed = said.error_code != wire::ErrorCode::kNone,
                    .total_bytes = said.total_bytes,
                    .free_bytes = said.usable_bytes,
                    .cordoned = said.is_cordoned};
  for (const auto& topic : said.topics) {
    facts.partitions += topic.partitions.size();
    for (const auto& partition : topic.partitions) facts.data_bytes += partition.partition_size;
  }
  return facts;
}

}  // namespace

// All at the same time: one that is away keeps nobody waiting for the others.
rt::Task<> add_dirs(client::Cluster& cluster, std::vector<BrokerFacts>& brokers) {
  client::Admin admin(cluster);
  rt::CallAll<client::ClientResult<std::vector<client::Admin::LogDir>>> calls(cluster.loop());
  std::vector<BrokerFacts*> asked;
  for (BrokerFacts& broker : brokers) {
    if (broker.fenced || !broker.problem.empty()) continue;
    asked.push_back(&broker);
    calls.add(cluster.loop(), admin.log_dirs(broker.id));
  }
  const auto answers = co_await calls;
  for (std::size_t i = 0; i < asked.size(); ++i) {
    if (answers[i]) {
      for (const auto& dir : *answers[i]) asked[i]->dirs.push_back(facts_of(dir));
    } else {
      asked[i]->problem = answers[i].error().message;
      asked[i]->refused = answers[i].error().kind == client::ClientErrorKind::kBroker;
    }
  }
}

metadata::NodeRacks ClusterFacts::racks() const {
  metadata::NodeRacks found;
  for (const BrokerFacts& broker : brokers) found[broker.id] = broker.rack;
  return found;
}

PartitionCounts ClusterFacts::partitions() const {
  PartitionCounts counts;
  for (const client::TopicInfo& topic : topics) {
    for (const client::PartitionInfo& partition : topic.partitions) {
      ++counts.partitions;
      if (partition.leader == base::kNoBroker) {
        ++counts.leaderless;
      } else if (partition.is_under_replicated()) {
        ++counts.short_of_replicas;
      }
    }
  }
  return counts;
}

rt::Task<client::ClientResult<void>> add_hidden_topics(client::Cluster* cluster,
                                                       ClusterFacts* facts) {
  wire::MetadataRequest request;
  request.topics.emplace();
  request.unknown_tags.push_back({.tag = wire::kHiddenTopicsTag, .bytes = {}});
  const auto response = CO_TRY(co_await cluster->call_any<wire::MetadataResponse>(
      std::move(request), cluster->default_deadline()));
  for (const auto& entry : response.topics) {
    client::TopicInfo& topic = facts->topics.emplace_back();
    topic.name = base::TopicName("(hidden topic " + std::to_string(facts->hidden.size() + 1) + ")");
    topic.internal = entry.is_internal;
    for (const auto& partition : entry.partitions) {
      topic.partitions.push_back(client::PartitionInfo::of(partition));
    }
    const metadata::Minimum rule = metadata::hidden_rack_rule_in(entry.unknown_tags);
    facts->hidden[topic.name] = {.value = wire::hidden_min_isr_in(entry.unknown_tags),
                                 .racks = rule.racks,
                                 .regions = rule.regions};
  }
  co_return {};
}

rt::Task<client::ClientResult<ClusterFacts>> cluster_facts(client::Cluster& cluster,
                                                           bool with_dirs) {
  client::Admin admin(cluster);
  ClusterFacts facts;
  facts.topics = CO_TRY(co_await admin.list_topics());
  CO_TRY(co_await add_hidden_topics(&cluster, &facts));
  facts.features = CO_TRY(co_await admin.features());
  const auto said = CO_TRY(co_await admin.cluster());
  facts.id = said.cluster_id;
  for (const auto& broker : said.brokers) {
    const rt::Endpoint endpoint{.host = broker.host,
                                .port = static_cast<std::uint16_t>(broker.port)};
    facts.brokers.push_back({.id = broker.broker_id,
                             .address = endpoint.to_string(),
                             .rack = broker.rack.value_or(""),
                             .fenced = broker.is_fenced,
                             .endpoint = endpoint});
  }
  std::ranges::sort(facts.brokers, {}, &BrokerFacts::id);
  if (with_dirs) co_await add_dirs(cluster, facts.brokers);
  co_return facts;
}

std::optional<base::Duration> time_behind(
    const wire::DescribeQuorumResponse::PartitionData& quorum,
    const wire::DescribeQuorumResponse::ReplicaState& replica) {
  if (replica.replica_id == quorum.leader_id) return base::Duration(0);
  if (replica.last_caught_up_timestamp < base::Timestamp(0)) return std::nullopt;
  base::Timestamp now = replica.last_caught_up_timestamp;  // The leader's own is when it answered.
  for (const auto& voter : quorum.current_voters) {
    now = std::max(now, voter.last_caught_up_timestamp);
  }
  return std::chrono::milliseconds(now - replica.last_caught_up_timestamp);
}

std::string level_text(const std::string& feature, std::int16_t level) {
  const auto version = feature == metadata::kMetadataVersionFeature
                           ? metadata::MetadataVersion::from_level(level)
                           : std::nullopt;
  return version ? std::string(version->name()) : std::to_string(level);
}

}  // namespace moldau::survey
