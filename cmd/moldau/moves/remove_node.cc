#include "cmd/moldau/moves/remove_node.h"

#include <algorithm>
#include <iostream>

#include <fmt/core.h>

#include "base/result.h"
#include "cmd/moldau/cluster/node_loss_output.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/moves/move_output.h"
#include "cmd/moldau/moves/move_rounds.h"
#include "wire/admin_tags.h"
#include "wire/remove_raft_voter_request.h"
#include "wire/remove_raft_voter_response.h"
#include "wire/unregister_broker_request.h"
#include "wire/unregister_broker_response.h"

namespace moldau::cmd {
namespace {

constexpr auto kRemovalPollInterval = std::chrono::milliseconds(200);

struct LeavingNode {
  base::BrokerId id;
  bool broker = false;
  bool running = false;
  bool voter = false;
  base::DirectoryId directory{};  // of the voter
};

std::unexpected<client::ClientError> cannot_remove(base::BrokerId node, const std::string& why) {
  return client::fail(wire::ErrorCode::kInvalidRequest,
                      fmt::format("node {} was not removed: {}", node.value(), why));
}

// Finds what would fail after the replicas have moved.
client::ClientResult<LeavingNode> check_leaving(
    base::BrokerId id, const survey::ClusterFacts& facts,
    const wire::DescribeQuorumResponse::PartitionData& quorum) {
  LeavingNode node{.id = id};
  for (const survey::BrokerFacts& broker : facts.brokers) {
    if (broker.id != id) continue;
    node.broker = true;
    node.running = !broker.fenced;
  }
  for (const auto& voter : quorum.current_voters) {
    if (voter.replica_id != id) continue;
    node.voter = true;
    node.directory = voter.replica_directory_id;
  }
  const auto stays_up = [id](const auto& broker) { return broker.id != id && !broker.fenced; };
  if (std::ranges::none_of(facts.brokers, stays_up))
    return cannot_remove(id, "no other broker is running");
  if (!node.voter) return node;
  const std::size_t staying = quorum.current_voters.size() - 1;
  if (staying == 0)
    return cannot_remove(id, "it is the only voter; add another first: moldau quorum add NODE");
  if (node.directory == base::DirectoryId()) {
    return cannot_remove(id, "it is a voter of a static quorum; first run: moldau quorum upgrade");
  }
  const auto current = std::ranges::count_if(survey::voter_facts(quorum), [id](const auto& voter) {
    return voter.id != id && voter.keeps_up();
  });
  if (std::cmp_greater(current, staying / 2)) return node;
  return cannot_remove(id, fmt::format("only {} of the other {} voters keep up, which is no "
                                       "majority; start or remove the rest first",
                                       current, staying));
}

// `gone` is the error of a retry whose first attempt has succeeded.
template <class Response, class Request>
rt::Task<client::ClientResult<void>> send_removal(client::Cluster* cluster, base::BrokerId node,
                                                  Request request, wire::ErrorCode gone) {
  const base::Instant deadline = cluster->default_deadline();
  for (;;) {
    const auto response = CO_TRY(co_await cluster->call_any<Response>(request, deadline));
    const wire::ErrorCode code = response.error_code;
    if (code == wire::ErrorCode::kNone || code == gone) co_return {};
    // The voters elect a leader after the active controller has left them.
    if (client::Cluster::worth_retrying(client::fail(code, "").error()) &&
        co_await cluster->pause(kRemovalPollInterval, deadline))
      continue;
    co_return cannot_remove(
        node, fmt::format("{} ({}); run the command again to go on",
                          response.error_message.value_or(""), wire::to_string(code)));
  }
}

rt::Task<client::ClientResult<void>> take_out(client::Cluster* cluster, LeavingNode node) {
  // The vote goes first: an unregistered broker stops, and with it the controller in its process.
  if (node.voter) {
    wire::RemoveRaftVoterRequest request;
    request.cluster_id = std::nullopt;
    request.voter_id = node.id;
    request.voter_directory_id = node.directory;
    CO_TRY(co_await send_removal<wire::RemoveRaftVoterResponse>(
        cluster, node.id, std::move(request), wire::ErrorCode::kVoterNotFound));
  }
  // Also if it was not listed: Kafka before 4.0 does not list fenced brokers.
  wire::UnregisterBrokerRequest request;
  request.broker_id = node.id;
  request.unknown_tags.push_back({.tag = wire::kUnregisterIfEmptyTag, .bytes = {}});
  request.unknown_tags.push_back({.tag = wire::kUncordonTag, .bytes = {}});
  co_return co_await send_removal<wire::UnregisterBrokerResponse>(
      cluster, node.id, std::move(request), wire::ErrorCode::kBrokerIdNotRegistered);
}

bool holds_replica(const survey::ClusterFacts& facts, base::BrokerId node) {
  return std::ranges::any_of(facts.topics, [node](const client::TopicInfo& topic) {
    return std::ranges::any_of(topic.partitions, [node](const client::PartitionInfo& partition) {
      return std::ranges::count(partition.replicas, node) > 0;
    });
  });
}

rt::Task<client::ClientResult<survey::ClusterFacts>> confirm_removal(client::Cluster* cluster,
                                                                     LeavingNode node) {
  const base::Instant deadline = cluster->loop().now() + cluster->options().patience;
  do {
    auto facts = CO_TRY(co_await survey::cluster_facts(*cluster, false));
    if (std::ranges::count(facts.brokers, node.id, &survey::BrokerFacts::id) > 0) continue;
    if (!holds_replica(facts, node.id)) co_return facts;
    // Kafka's controller does not know wire::kUnregisterIfEmptyTag.
    co_return cannot_remove(node.id,
                            "it got a new replica just before it was unregistered; keep its disk, "
                            "and run the command again");
  } while (co_await cluster->pause(kRemovalPollInterval, deadline));
  co_return cannot_remove(node.id,
                          "it was drained and unregistered, but is listed again; stop its process "
                          "for good, and run the command again");
}

rt::Task<client::ClientResult<void>> run_removal(client::Cluster* cluster,
                                                 const MoveRequest* request, base::BrokerId id,
                                                 boost::json::object* document,
                                                 rt::StopToken interrupted) {
  client::Admin admin(*cluster);
  const auto before = CO_TRY(co_await survey::cluster_facts(*cluster, false));
  const auto quorum = CO_TRY(co_await admin.quorum());
  const LeavingNode node = CO_TRY(check_leaving(id, before, quorum.topics[0].partitions[0]));
  if (!node.broker && !node.voter && !holds_replica(before, id)) {
    co_return client::fail(
        wire::ErrorCode::kBrokerIdNotRegistered,
        fmt::format(
            "there is no broker or voter {}; `moldau cluster` and `moldau quorum` list them",
            id.value()));
  }
  PlannedMoves planned = CO_TRY(co_await plan_at_rest(cluster, request, interrupted));
  *document = move_plan_document(planned.plan, false);
  document->insert({{"node", id.value()}, {"broker", node.broker}, {"voter", node.voter}});
  if (!request->json) {
    print_move_plan(planned.input.placement, planned.plan, 0);
    if (node.voter) std::cout << "Then: take node " << id.value() << " out of the voters.\n";
    if (node.broker) std::cout << "Then: unregister broker " << id.value() << ".\n";
    if (!request->execute) std::cout << "Nothing was changed. " << request->how_to_execute << "\n";
    std::cout.flush();
  }
  if (!request->execute) co_return {};
  if (planned.input.settings.automatic && node.running) {
    CO_TRY(co_await cordon_emptied(cluster, &planned.input, request));
    planned = CO_TRY(co_await make_plan(cluster, request));
  }
  CO_TRY(co_await move_in_rounds(cluster, request, std::move(planned), interrupted));
  CO_TRY(co_await take_out(cluster, node));
  const auto after = CO_TRY(co_await confirm_removal(cluster, node));
  (*document)["done"] = true;
  const survey::NodeLoss loss = co_await survey::read_node_loss(cluster, &after);
  add_node_loss(loss, *document);
  if (request->json) co_return {};
  std::cout << "Node " << id.value()
            << " is removed. Stop and disable its service: if it starts again, it joins again.\n";
  print_node_loss(loss);
  co_return {};
}

}  // namespace

rt::Task<int> remove_node(client::Cluster* cluster, MoveRequest request, base::BrokerId node,
                          rt::StopToken interrupted) {
  request.plan = [node](const PlanInput& input) {
    return as_plan(balance::plan_drain(input.placement, {node}, input.settings));
  };
  request.emptied = {node};
  request.hidden = hidden_replicas_on({node});
  boost::json::object document;
  const auto result = co_await run_removal(cluster, &request, node, &document, interrupted);
  if (request.json && !document.empty()) print_json(document);
  co_return result ? kExitDone : failed(result.error());
}

}  // namespace moldau::cmd
