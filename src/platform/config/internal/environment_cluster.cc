// The variables often replace half of what the file says about the node's place in a cluster. The
// other half follows here: the image's file describes a node that is alone.
#include <algorithm>

#include "base/text.h"
#include "config/internal/variable_reader.h"

namespace moldau::config::internal {
namespace {

constexpr std::string_view kVotersSetting = "controller.quorum.voters";
constexpr std::string_view kServersSetting = "controller.quorum.bootstrap.servers";

// Of host:port, id@host:port or NAME://host:port.
bool is_on_loopback(std::string_view entry) {
  entry.remove_prefix(entry.find_last_of("@/") + 1);
  return entry.starts_with("localhost:") || entry.starts_with("127.") || entry.starts_with("[::1]");
}

std::vector<std::string> quorum_entries(const VariableReader& reader) {
  const std::string voters = reader.setting(kVotersSetting);
  return split_list(voters.empty() ? reader.setting(kServersSetting) : voters);
}

// Each pair says one thing in two ways: the file's way must not contradict the variable's.
void drop_contradiction(VariableReader& reader, std::string_view one, std::string_view other) {
  const bool has_one = reader.is_from_variable(one);
  if (has_one != reader.is_from_variable(other)) reader.properties().erase(has_one ? other : one);
}

void read_initial_controllers(VariableReader& reader) {
  constexpr std::string_view kVariable = "KAFKA_INITIAL_CONTROLLERS";
  const std::vector<std::string> voters = split_list(reader.value(kVariable));
  if (voters.empty()) return;
  if (!reader.setting(kVotersSetting).empty() && reader.is_from_variable(kVotersSetting)) {
    reader.warn(kVariable,
                "has no effect beside controller.quorum.voters, which makes the quorum static");
    return;
  }
  const std::string id =
      reader.setting(reader.setting("node.id").empty() ? "broker.id" : "node.id");
  std::vector<std::string> addresses;
  for (const std::string& voter : voters) {
    const std::size_t at = voter.find('@');
    if (at == std::string::npos || std::ranges::count(voter, ':') < 2 || voter.rfind(':') < at) {
      reader.fail(kVariable, "has the entry " + voter + ": each is id@host:port:directory-id");
      return;
    }
    addresses.push_back(voter.substr(at + 1, voter.rfind(':') - at - 1));
    // With an empty disk it does not count as the old voter, and has to take that one's place.
    if (voter.substr(0, at) == id) {
      reader.set("controller.quorum.auto.join.enable", "true", kVariable);
    }
  }
  reader.set(kServersSetting, join_list(addresses), kVariable);
  reader.applied().first_format.initial_controllers = join_list(voters);
}

void match_listeners(VariableReader& reader) {
  Properties& properties = reader.properties();
  auto bound = split_list(reader.setting("listeners"));
  auto advertised = split_list(reader.setting("advertised.listeners"));
  const auto has = [](const std::vector<std::string>& list, const std::string& listener) {
    return std::ranges::count(list, listener_name_of(listener), listener_name_of) > 0;
  };
  if (reader.is_from_variable("listeners")) {
    if (reader.is_from_variable("advertised.listeners")) return;
    std::erase_if(advertised, [&](const std::string& each) { return !has(bound, each); });
    properties.set("advertised.listeners", join_list(advertised));
    if (advertised.empty()) properties.erase("advertised.listeners");
    return;
  }
  const std::vector<std::string> before = bound;
  const auto controllers = split_list(reader.setting("controller.listener.names"));
  const bool replaced = reader.is_from_variable("advertised.listeners") && !advertised.empty();
  const bool no_controller =
      reader.is_from_variable("process.roles") && !reader.has_role("controller");
  std::erase_if(bound, [&](const std::string& each) {
    if (has(controllers, each)) return no_controller;
    // The image's open listener must not stay beside the secured ones that the variable names.
    return replaced && listener_name_of(each) == "plaintext" && !has(advertised, each);
  });
  for (const std::string& listener : advertised) {
    const std::size_t host = listener.find("://");
    if (!replaced || has(bound, listener) || host == std::string::npos) continue;
    bound.push_back(listener.substr(0, host + 3) + listener.substr(listener.rfind(':')));
  }
  if (bound != before) properties.set("listeners", join_list(bound));
}

// What suits only a node that is alone gives way to Kafka's defaults.
void leave_lone_settings(VariableReader& reader) {
  const std::vector<std::string> quorum = quorum_entries(reader);
  const auto advertised = split_list(reader.setting("advertised.listeners"));
  const bool combined = reader.has_role("controller") && reader.has_role("broker");
  if (!reader.is_from_variable("advertised.listeners") && !advertised.empty() &&
      std::ranges::all_of(advertised, is_on_loopback) &&
      !std::ranges::all_of(quorum, is_on_loopback)) {
    // Clients reach a cluster's only broker by a published port, and not by its host name.
    if (combined && quorum.size() > 1) {
      reader.properties().erase("advertised.listeners");
    } else if (reader.has_role("broker")) {
      reader.applied().hints.push_back(
          "KAFKA_ADVERTISED_LISTENERS is not set, so this node advertises " +
          join_list(advertised) +
          ": set it if other containers, brokers too, have to reach the node");
    }
  }
}

}  // namespace

bool is_for_lone_node(const VariableReader& reader) {
  const std::vector<std::string> quorum = quorum_entries(reader);
  return quorum.size() == 1 && is_on_loopback(quorum.front());
}

void apply_cluster_variables(VariableReader& reader, bool was_alone) {
  if (reader.is_from_variable("log.dir") && !reader.is_from_variable("log.dirs")) {
    reader.properties().erase("log.dirs");
  }
  drop_contradiction(reader, "node.id", "broker.id");
  drop_contradiction(reader, "inter.broker.listener.name", "security.inter.broker.protocol");
  read_initial_controllers(reader);
  drop_contradiction(reader, kVotersSetting, kServersSetting);
  match_listeners(reader);
  if (was_alone &&
      (reader.is_from_variable(kVotersSetting) || reader.is_from_variable(kServersSetting))) {
    leave_lone_settings(reader);
  }
  const Values& variables = reader.applied().variables;
  if (const auto zookeeper = variables.find("zookeeper.connect");
      zookeeper != variables.end() && is_for_lone_node(reader)) {
    reader.applied().hints.push_back(
        zookeeper->second +
        " leads to no other node, because Moldau does not use ZooKeeper: this node is a cluster of "
        "its own. For several nodes, set KAFKA_CONTROLLER_QUORUM_VOTERS and a controller listener");
  }

  FirstFormat& first = reader.applied().first_format;
  const std::string id = reader.value("KAFKA_CLUSTER_ID");
  if (!id.empty()) first.cluster_id = base::trim(id);
  first.id_from_voters = reader.is_from_variable(kVotersSetting);
  const std::string skip = base::lower(reader.value("KAFKA_SKIP_KRAFT_STORAGE_INIT"));
  first.forbidden = skip == "true" || skip == "yes" || skip == "1";
}

}  // namespace moldau::config::internal
