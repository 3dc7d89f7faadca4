#include "survey/node_loss.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/core.h>

#include "base/result.h"
#include "base/text.h"
#include "config/replication_floor.h"
#include "metadata/rack_tags.h"
#include "survey/finding.h"
#include "wire/describe_quorum_request.h"

namespace moldau::survey {
namespace {

constexpr auto kQuorumGlanceTimeout = std::chrono::seconds(2);

struct Copies {
  std::size_t replicas = 0;
  std::size_t min_isr = 0;  // 0: not known
  bool replica_to_spare = false;
  bool in_sync_to_spare = false;
};

struct Weakness {
  bool (*applies)(Copies);
  std::string_view what;
  std::string_view fix;
};

// A topic is listed under the first that applies to one of its partitions.
constexpr std::array<Weakness, 6> kWeaknesses{{
    {[](Copies c) { return c.replicas == 1; }, "with one replica", kReplicateCommand},
    {[](Copies c) { return c.replicas == 2 && c.min_isr >= 2; },
     "with two replicas, and acks=all needs both", kReplicateCommand},
    {[](Copies c) { return c.min_isr >= c.replicas; }, "where acks=all needs every replica",
     "moldau config set topic NAME min.insync.replicas=2"},
    {[](Copies c) { return !c.replica_to_spare; },
     "where acks=all needs the only replica in a rack or region",
     "place replicas in one more rack or region, or two in each"},
    {[](Copies c) { return !c.in_sync_to_spare; }, "with no in-sync replica to spare",
     "start the brokers that are down, and let them catch up"},
    {[](Copies c) { return c.min_isr == 1; },
     "with min.insync.replicas=1, where acks=all may mean one copy", kReplicateCommand},
}};

void judge_topics(const ClusterFacts& cluster, const MinIsrs& min_isrs, NodeLoss& loss) {
  std::map<const Weakness*, std::vector<std::string>> weak;
  const metadata::NodeRacks racks = cluster.racks();
  const metadata::RackOf rack_of = metadata::racks_of_nodes(racks);
  for (const client::TopicInfo& topic : cluster.topics) {
    const MinIsrs& told = cluster.hidden.contains(topic.name) ? cluster.hidden : min_isrs;
    const auto known = told.find(topic.name);
    const std::size_t min_isr = known == told.end() ? 0 : known->second.value;
    const auto minimum = min_isr == 0 ? metadata::Minimum() : known->second.minimum();
    auto first = kWeaknesses.end();
    for (const client::PartitionInfo& partition : topic.partitions) {
      const auto replicas = partition.counted_replicas();
      const Copies copies{replicas.size(), min_isr,
                          metadata::can_lose_any_member(replicas, rack_of, minimum),
                          metadata::can_lose_any_member(partition.isr, rack_of, minimum)};
      first = std::find_if(kWeaknesses.begin(), first,
                           [&](const Weakness& weakness) { return weakness.applies(copies); });
    }
    if (first != kWeaknesses.end()) weak[&*first].push_back(topic.name.value());
  }
  const bool too_few = std::ssize(cluster.brokers) < config::kSafeReplicas;
  for (const auto& [weakness, names] : weak) {
    const bool needs_brokers = too_few && weakness->fix == kReplicateCommand;
    loss.risks.push_back(
        {.what = fmt::format("{} {}: {}", base::counted(names.size(), "topic"), weakness->what,
                             some_of(names)),
         .fix = (needs_brokers ? "run three brokers, then " : "") + std::string(weakness->fix)});
  }
}

void judge_voters(const ClusterFacts& cluster, const std::vector<VoterFacts>& voters,
                  NodeLoss& loss) {
  std::size_t current = 0;
  for (const VoterFacts& voter : voters) {
    const auto broker = std::ranges::find(cluster.brokers, voter.id, &BrokerFacts::id);
    const bool is_broker = broker != cluster.brokers.end();
    if (!is_broker) ++loss.nodes;
    if (voter.keeps_up() && !(is_broker && broker->fenced)) ++current;
  }
  const std::size_t majority = voters.size() / 2 + 1;
  if (voters.empty() || current > majority) return;
  if (voters.size() == majority) {
    loss.risks.push_back({.what = "the quorum has only " + base::counted(voters.size(), "voter"),
                          .fix = "have three controllers vote: moldau quorum add NODE"});
  } else {
    loss.risks.push_back({.what = fmt::format("{} of {} voters keep up, and the quorum needs {}",
                                              current, voters.size(), majority),
                          .fix = "start the other voters; `moldau quorum` lists them"});
  }
}

rt::Task<client::ClientResult<void>> glance_at_quorum(client::Cluster* cluster, CheckFacts* facts) {
  wire::DescribeQuorumRequest request;
  request.topics.push_back({.topic_name = base::TopicName("__cluster_metadata")});
  request.topics[0].partitions.push_back({.partition_index = base::PartitionIndex(0)});
  const auto response = CO_TRY(co_await cluster->call_any<wire::DescribeQuorumResponse>(
      std::move(request),
      std::min(cluster->default_deadline(), cluster->loop().now() + kQuorumGlanceTimeout)));
  if (response.topics.empty() || response.topics[0].partitions.empty()) {
    co_return client::fail(response.error_code, wire::to_string(response.error_code));
  }
  const auto& quorum = response.topics[0].partitions[0];
  if (quorum.error_code != wire::ErrorCode::kNone) {
    co_return client::fail(quorum.error_code, wire::to_string(quorum.error_code));
  }
  add_quorum(quorum, *facts);
  facts->controller_racks = metadata::controller_racks_in(response.unknown_tags);
  co_return {};
}

}  // namespace

NodeLoss judge_node_loss(const ClusterFacts& cluster, const MinIsrs& min_isrs,
                         const std::vector<VoterFacts>& voters) {
  NodeLoss loss{.nodes = cluster.brokers.size()};
  judge_voters(cluster, voters, loss);
  judge_topics(cluster, min_isrs, loss);
  return loss;
}

rt::Task<NodeLoss> read_node_loss(client::Cluster* cluster, const ClusterFacts* facts) {
  CheckFacts all;
  all.cluster = *facts;
  co_return co_await read_node_loss(cluster, &all);
}

rt::Task<NodeLoss> read_node_loss(client::Cluster* cluster, CheckFacts* facts) {
  std::set<base::TopicName> names;
  for (const client::TopicInfo& topic : facts->cluster.visible_topics()) names.insert(topic.name);
  const auto min_isrs = co_await read_min_isrs(cluster, std::move(names));
  const auto quorum = co_await glance_at_quorum(cluster, facts);
  facts->min_isrs = min_isrs.value_or(MinIsrs());
  NodeLoss loss = judge_node_loss(facts->cluster, facts->min_isrs, facts->voters);
  if (!min_isrs) loss.not_seen.push_back(min_isrs.error().message);
  if (quorum) co_return loss;
  loss.not_seen.push_back("cannot describe the quorum: " + quorum.error().message);
  if (client::Cluster::worth_retrying(quorum.error())) {
    facts->quorum_silence = quorum.error().message;
  }
  co_return loss;
}

}  // namespace moldau::survey
