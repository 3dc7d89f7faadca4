#include "node/read_rack_loss.h"

#include <utility>
#include <vector>

#include "config/residency.h"
#include "metadata/controller_racks.h"
#include "metadata/rack_rules.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

// Since a voter last had all records. One that a new leader has not heard of counts at once.
constexpr std::int64_t kVoterBehindMs = 10'000;
constexpr std::size_t kVerdictsInTurn = 200;

}  // namespace

rt::Task<std::map<base::BrokerId, bool>> read_voters(Broker* broker) {
  std::map<base::BrokerId, bool> voters;
  if (broker->raft().leader_and_epoch().leader != broker->node_id()) co_return voters;
  wire::DescribeQuorumRequest request;
  request.topics.emplace_back().topic_name = base::TopicName("__cluster_metadata");
  request.topics[0].partitions.emplace_back().partition_index = base::PartitionIndex(0);
  const auto response = co_await broker->raft().describe_quorum(
      std::move(request), {.listener = broker->config().network.controller_listener_names.front(),
                           .api_version = wire::DescribeQuorumRequest::kStableVersion});
  const base::Timestamp now = broker->loop0().wall_now();
  for (const auto& topic : response.topics) {
    for (const auto& quorum : topic.partitions) {
      for (const auto& voter : quorum.current_voters) {
        voters[voter.replica_id] = voter.replica_id == broker->node_id() ||
                                   now - voter.last_caught_up_timestamp <= kVoterBehindMs;
      }
    }
  }
  co_return voters;
}

rt::Task<std::optional<bool>> can_lose_a_site(Broker* broker, metadata::SiteKind kind) {
  const auto quorum = co_await read_voters(broker);
  const ImagePtr image = broker->image();
  metadata::NodeRacks racks;
  for (const auto& [id, node] : image->brokers()) racks[id] = node.rack.value_or("");
  metadata::NodeRacks announced = metadata::controller_racks(*image);
  std::vector<base::BrokerId> voters;
  std::vector<base::BrokerId> keeping_up;
  for (const auto& [id, keeps_up] : quorum) {
    racks.try_emplace(id, announced[id]);
    voters.push_back(id);
    const metadata::BrokerRegistration* node = image->broker(id);
    if (keeps_up && (node == nullptr || !node->fenced)) keeping_up.push_back(id);
  }
  const metadata::RackLoss loss(kind, racks);
  if (voters.empty() || !loss.has_verdict()) co_return std::nullopt;
  if (!loss.of_quorum(voters, keeping_up).none()) co_return false;
  std::size_t judged = 0;
  for (const auto& [id, topic] : image->topics()) {
    // The publisher would remember the settings of a topic that was deleted during a pause.
    if (broker->image()->topic(id) == nullptr) continue;
    const auto& settings = image->configs(metadata::ResourceType::kTopic, topic->name.view());
    if (kind == metadata::SiteKind::kRegion &&
        config::Residency::of_topic(settings).names_one_region()) {
      continue;
    }
    const metadata::Minimum minimum =
        metadata::minimum_of(*image, topic->name.view(), *broker->publisher().topic_config(*topic));
    for (const auto& [index, partition] : topic->partitions) {
      std::vector<base::BrokerId> replicas = partition.replicas.to_vector();
      for (const base::BrokerId added : partition.adding_replicas) std::erase(replicas, added);
      if (!partition.has_leader() ||
          !loss.of_partition(replicas, partition.isr.span(), minimum).none()) {
        co_return false;
      }
      if (++judged % kVerdictsInTurn == 0) co_await rt::sleep_for(broker->loop0(), {});
    }
  }
  co_return true;
}

}  // namespace moldau::broker
