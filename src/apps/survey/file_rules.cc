// What is wrong with the lines of a server.properties, beside what its values mean.
#include <algorithm>

#include "config/table.h"
#include "survey/settings_rules.h"

namespace moldau::survey {
namespace {

Finding finding_of(const config::Problem& problem) {
  switch (problem.kind) {
    case config::Problem::Kind::kError:
      return {.gravity = Gravity::kDanger,
              .rule = "invalid",
              .what = problem.message,
              .why = "The node does not start with this file.",
              .fix = "`moldau help` with the name of the key says what is allowed"};
    case config::Problem::Kind::kUnknownKey:
      return {.gravity = Gravity::kWarning,
              .rule = "unknown-key",
              .what = problem.message,
              .why = problem.key.starts_with("zookeeper.")
                         ? "There is no ZooKeeper any more: the controllers keep the metadata."
                         : "The node ignores the line.",
              .fix = "correct or remove the line"};
    case config::Problem::Kind::kNoEffect:
      break;
  }
  return {.gravity = Gravity::kNote,
          .rule = "no-effect",
          .what = problem.message,
          .why = "Apache Kafka uses this setting. Moldau ignores it.",
          .fix = "remove the line if only Moldau reads this file"};
}

// Two names of one thing, like log.retention.hours beside log.retention.ms.
void overruled_lines(const config::Properties& file, const std::string& name, Findings& found) {
  for (const auto& [key, property] : file.entries()) {
    if (config::split_listener_key(key)) continue;  // stands beside what holds for the others
    bool seen = false;
    for (const std::string& weaker : config::alternative_broker_keys(key)) {
      if (seen && file.contains(weaker)) {
        found.push_back(
            {.gravity = Gravity::kWarning,
             .rule = "overruled",
             .where = name + ":" + std::to_string(file.entries().find(weaker)->second.line),
             .what = weaker + " has no effect: " + key + " is set too",
             .why = "Both keys set the same value, and the second one named here takes precedence.",
             .fix = "remove one of the lines"});
      }
      seen = seen || weaker == key;
    }
  }
}

// A quorum of this node alone, which is a broker too. Any other file says nothing about how many
// brokers there are: controllers may be nodes of their own, and one address may stand for many.
bool is_alone(const config::BrokerConfig& node) {
  const config::QuorumSettings& quorum = node.quorum;
  if (!node.combined()) return false;
  if (!quorum.voters.empty()) {
    return quorum.voters.size() == 1 && quorum.voters[0].id == node.node_id;
  }
  return std::ranges::all_of(quorum.bootstrap_servers, [](const config::HostPort& server) {
    return is_loopback(server.host);
  });
}

// Of a file only: a running broker of Apache Kafka hides super.users.
void nodes_without_rights(const config::BrokerConfig& node, const std::string& name,
                          Findings& found) {
  const std::vector<std::string>& users = node.access.super_users;
  if (!node.access.acls || (is_alone(node) && node.access.open_without_acls)) return;
  const bool anonymous = node.network.controller_protocol == config::SecurityProtocol::kPlaintext;
  if (anonymous ? std::ranges::count(users, "User:ANONYMOUS") > 0 : !users.empty()) return;
  found.push_back(
      {.gravity = Gravity::kDanger,
       .rule = "nodes-not-super-users",
       .where = name,
       .what = anonymous ? "the nodes are User:ANONYMOUS, which is not in super.users"
                         : "super.users does not name the nodes",
       .why = "Until a node has read the ACLs it serves only super users, so the nodes cannot "
              "form a quorum or register.",
       .fix = "let the nodes log in on the controller listener, and put their principal into "
              "super.users"});
}

}  // namespace

Findings check_file(const config::Properties& file, const std::string& name) {
  const config::LoadedConfig loaded = config::load(file);
  Findings found;
  for (const config::Problem& problem : loaded.problems) {
    found.push_back(finding_of(problem));
    found.back().where = problem.line > 0 ? name + ":" + std::to_string(problem.line) : name;
  }
  overruled_lines(file, name, found);
  nodes_without_rights(loaded.config, name, found);
  const config::QuorumSettings& quorum = loaded.config.quorum;
  const std::size_t nodes =
      std::max<std::size_t>({1, quorum.voters.size(), quorum.bootstrap_servers.size()});
  for (Finding& finding : check_settings(
           {.config = loaded.config, .nodes = nodes, .maybe_more = !is_alone(loaded.config)})) {
    finding.where = name;
    found.push_back(std::move(finding));
  }
  return found;
}

}  // namespace moldau::survey
