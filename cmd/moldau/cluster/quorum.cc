// moldau quorum: who decides about the cluster's metadata, and how far behind the others are.
#include <algorithm>
#include <iostream>
#include <memory>

#include "client/admin.h"
#include "cmd/moldau/cluster/quorum_change.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "survey/cluster_facts.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;

struct QuorumOptions {
  ClientOptions client;
};

struct QuorumNode {
  std::int32_t id = -1;
  std::string role;
  std::string address;
  std::string directory;
  std::int64_t end = 0;
  std::int64_t lag = 0;
  std::optional<base::Duration> behind;
};

std::string address_of(const wire::DescribeQuorumResponse& answer, base::BrokerId id) {
  for (const auto& node : answer.nodes) {
    if (node.node_id != id || node.listeners.empty()) continue;
    const auto& listener = node.listeners.front();
    return rt::Endpoint{.host = listener.host, .port = listener.port}.to_string();
  }
  return "";
}

std::vector<QuorumNode> quorum_nodes(const wire::DescribeQuorumResponse& answer) {
  std::vector<QuorumNode> nodes;
  const auto& quorum = answer.topics[0].partitions[0];
  std::int64_t end = quorum.high_watermark.value();
  for (const auto& voter : quorum.current_voters) {
    if (voter.replica_id == quorum.leader_id) end = voter.log_end_offset.value();
  }
  const auto add = [&](const auto& replica, const char* role) {
    nodes.push_back({.id = replica.replica_id.value(),
                     .role = replica.replica_id == quorum.leader_id ? "leader" : role,
                     .address = address_of(answer, replica.replica_id),
                     .directory = replica.replica_directory_id.is_zero()
                                      ? ""
                                      : replica.replica_directory_id.to_string(),
                     .end = replica.log_end_offset.value(),
                     .lag = std::max<std::int64_t>(0, end - replica.log_end_offset.value()),
                     .behind = survey::time_behind(quorum, replica)});
  };
  for (const auto& voter : quorum.current_voters) add(voter, "voter");
  for (const auto& observer : quorum.observers) add(observer, "observer");
  return nodes;
}

// A timeout does not tell a lost quorum from a broker that is cut off, so the text names both.
client::ClientError with_timeout_explained(client::ClientError error) {
  if (error.code == wire::ErrorCode::kRequestTimedOut) {
    error.message +=
        ". No leader of the quorum responded: it has none, or the broker cannot reach it.";
  } else if (error.kind == client::ClientErrorKind::kTimeout) {
    error.message += ". The broker hangs, or it gets no response from a leader of the quorum.";
  } else {
    return error;
  }
  error.message +=
      " Start the controllers that are down: more than half of them must run and reach each "
      "other. `moldau check` shows what the brokers report";
  return error;
}

rt::Task<int> show_quorum(client::Cluster& cluster, const QuorumOptions& options) {
  const auto answer = co_await client::Admin(cluster).quorum();
  if (!answer) co_return failed(with_timeout_explained(answer.error()));
  const auto& quorum = answer->topics[0].partitions[0];
  json::array documents;
  Table table({">NODE", "ROLE", "ADDRESS", ">END", ">LAG", ">BEHIND"});
  for (const QuorumNode& node : quorum_nodes(*answer)) {
    table.add({std::to_string(node.id), node.role, node.address, std::to_string(node.end),
               std::to_string(node.lag), node.behind ? human_duration(*node.behind) : "-"});
    json::value seconds;
    if (node.behind) seconds = std::chrono::duration<double>(*node.behind).count();
    documents.push_back(json::object{{"node", node.id},
                                     {"role", node.role},
                                     {"address", node.address},
                                     {"directory_id", node.directory},
                                     {"end", node.end},
                                     {"lag", node.lag},
                                     {"seconds_behind", std::move(seconds)}});
  }
  if (options.client.json) {
    print_json(json::object{{"leader", quorum.leader_id.value()},
                            {"epoch", quorum.leader_epoch.value()},
                            {"high_watermark", quorum.high_watermark.value()},
                            {"nodes", std::move(documents)}});
    co_return kExitDone;
  }
  std::cout << "leader " << quorum.leader_id.value() << ", epoch " << quorum.leader_epoch.value()
            << ", committed up to offset " << quorum.high_watermark.value() << "\n";
  table.print();
  const std::size_t voters = quorum.current_voters.size();
  std::cout << voters << (voters == 1 ? " voter: " : " voters: ") << (voters - 1) / 2
            << " may fail\n";
  co_return kExitDone;
}

}  // namespace

void add_quorum(CLI::App& app, Action& action) {
  auto options = std::make_shared<QuorumOptions>();
  CLI::App* command = add_client_command(app, "quorum", "The metadata quorum: leader, voters, lag",
                                         options, &show_quorum, action);
  options->client.add_watch_to(*command);
  command->footer("Examples:\n  moldau quorum\n  moldau quorum --watch 1");
  add_quorum_changes(*command, action);
}

}  // namespace moldau::cmd
