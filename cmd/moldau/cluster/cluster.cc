// moldau cluster: nodes, disks and health at a glance; features and data directories in full.
#include <iostream>
#include <memory>

#include <fmt/core.h>

#include "base/text.h"
#include "cmd/moldau/cluster/feature_upgrade.h"
#include "cmd/moldau/cluster/node_loss_output.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/moves/move_run.h"
#include "survey/cluster_health.h"
#include "survey/cluster_rules.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;

struct ClusterCommand {
  ClientOptions client;
};

struct BrokerLoad {
  std::size_t replicas = 0;
  std::size_t leads = 0;
};

BrokerLoad load_of(base::BrokerId broker, const std::vector<client::TopicInfo>& topics) {
  BrokerLoad load;
  for (const client::TopicInfo& topic : topics) {
    for (const client::PartitionInfo& partition : topic.partitions) {
      load.replicas += static_cast<std::size_t>(std::ranges::count(partition.replicas, broker));
      if (partition.leader == broker) ++load.leads;
    }
  }
  return load;
}

// Of the fullest disk; nothing when the broker does not say.
std::string free_text(const survey::BrokerFacts& broker) {
  std::string text;
  double least = 1;
  for (const survey::LogDirFacts& dir : broker.dirs) {
    if (dir.total_bytes <= 0) continue;
    const double part = static_cast<double>(dir.free_bytes) / static_cast<double>(dir.total_bytes);
    if (!text.empty() && part >= least) continue;
    least = part;
    text =
        fmt::format("{} ({:.0f} %)", human_bytes(static_cast<double>(dir.free_bytes)), part * 100);
  }
  return text;
}

std::string state_text(const survey::BrokerFacts& broker) {
  if (broker.fenced) return "fenced";
  return broker.unreachable() ? "unreachable" : "up";
}

// Scripts match these values.
std::string state_in_json(const survey::BrokerFacts& broker) {
  if (broker.fenced) return "away";
  return broker.unreachable() ? "no answer" : "up";
}

std::int64_t data_bytes(const survey::BrokerFacts& broker) {
  std::int64_t bytes = 0;
  for (const survey::LogDirFacts& dir : broker.dirs) bytes += dir.data_bytes;
  return bytes;
}

// Empty when all partitions and brokers are well.
std::string outage_text(const survey::ClusterFacts& facts) {
  const survey::PartitionCounts counts = facts.partitions();
  std::string text;
  const auto tell = [&](std::size_t count, const char* one, const char* many) {
    if (count > 0) base::append_listed(text, std::to_string(count) + (count == 1 ? one : many));
  };
  tell(counts.leaderless, " partition has no leader", " partitions have no leader");
  tell(counts.short_of_replicas, " partition is under-replicated",
       " partitions are under-replicated");
  std::size_t away = 0;
  for (const survey::BrokerFacts& broker : facts.brokers)
    away += state_text(broker) == "up" ? 0 : 1;
  tell(away, " broker does not respond", " brokers do not respond");
  return text;
}

// Scripts search for the word "healthy", so no other line has it.
void print_health(const std::string& outage, const survey::Findings& findings) {
  if (!outage.empty()) {
    std::cout << coloured(outage, Colour::kRed) << "; `moldau check` says which, and what to do\n";
  } else if (!survey::ends_health(findings)) {
    std::cout << coloured("healthy", Colour::kGreen) << "; `moldau check` runs more checks\n";
  }
  for (const survey::Finding& finding : findings) {
    const std::string where = finding.where.empty() ? "" : finding.where + ": ";
    std::cout << coloured(where + finding.what, Colour::kRed) << "\n  Fix: " << finding.fix << "\n";
  }
}

// The verdict on racks is about the next loss, and does not say that writes have stopped already.
void print_refused_writes(const survey::CheckFacts& facts) {
  const auto has_rule = [](const auto& topic) { return topic.second.minimum().has_rack_rule(); };
  if (std::ranges::none_of(survey::min_isrs_of(facts), has_rule)) return;
  for (const survey::Finding& finding : survey::check_cluster(facts)) {
    if (finding.rule != "below-min-isr") continue;
    std::cout << coloured(finding.what, Colour::kRed) << ". " << finding.why << "\n";
  }
}

void print_unchecked(const survey::CheckFacts& facts) {
  const auto& brokers = facts.cluster.brokers;
  const auto refused = std::ranges::find(brokers, true, &survey::BrokerFacts::refused);
  if (refused != brokers.end())
    std::cout << "Not checked: disks and clocks (" << refused->problem << ")\n";
  if (brokers.size() > 1) return;
  for (const survey::Finding& finding : survey::check_cluster(facts)) {
    if (finding.rule != "single-view") continue;
    std::cout << "Not checked: brokers and replicas, because " << finding.what << "; "
              << finding.fix << "\n";
  }
}

json::array findings_document(const survey::Findings& findings) {
  json::array documents;
  for (const survey::Finding& finding : findings) {
    documents.push_back(json::object{{"rule", finding.rule.row().name},
                                     {"where", finding.where},
                                     {"what", finding.what},
                                     {"fix", finding.fix}});
  }
  return documents;
}

void print_overview(const survey::ClusterFacts& facts) {
  std::cout << "cluster " << facts.id;
  for (const client::FeatureLevel& feature : facts.features) {
    if (feature.name != "metadata.version") continue;
    std::cout << ", metadata.version " << survey::level_text(feature.name, feature.finalized);
  }
  std::cout << ", " << base::counted(facts.topics.size(), "topic") << ", "
            << base::counted(facts.partitions().partitions, "partition") << "\n";
  Table table({">ID", "ADDRESS", "RACK", "STATE", ">REPLICAS", ">LEADS", ">DATA", ">DISK FREE"});
  for (const survey::BrokerFacts& broker : facts.brokers) {
    const BrokerLoad load = load_of(broker.id, facts.topics);
    table.add({std::to_string(broker.id.value()), broker.address, broker.rack, state_text(broker),
               std::to_string(load.replicas), std::to_string(load.leads),
               human_bytes(static_cast<double>(data_bytes(broker))), free_text(broker)});
  }
  table.print();
}

json::array dirs_document(const survey::BrokerFacts& broker) {
  json::array dirs;
  for (const survey::LogDirFacts& dir : broker.dirs) {
    dirs.push_back(json::object{{"path", dir.path},
                                {"failed", dir.failed},
                                {"cordoned", dir.cordoned},
                                {"data_bytes", dir.data_bytes},
                                {"total_bytes", dir.total_bytes},
                                {"free_bytes", dir.free_bytes}});
  }
  return dirs;
}

json::object overview_document(const survey::ClusterFacts& facts) {
  const survey::PartitionCounts counts = facts.partitions();
  json::array brokers;
  for (const survey::BrokerFacts& broker : facts.brokers) {
    const BrokerLoad load = load_of(broker.id, facts.topics);
    brokers.push_back(json::object{{"id", broker.id.value()},
                                   {"address", broker.address},
                                   {"rack", broker.rack},
                                   {"state", state_in_json(broker)},
                                   {"replicas", load.replicas},
                                   {"leads", load.leads},
                                   {"dirs", dirs_document(broker)}});
  }
  return {{"cluster_id", facts.id},
          {"topics", facts.topics.size()},
          {"partitions", counts.partitions},
          {"partitions_without_leader", counts.leaderless},
          {"partitions_short_of_replicas", counts.short_of_replicas},
          {"brokers", std::move(brokers)}};
}

rt::Task<int> show_overview(client::Cluster& cluster, const ClusterCommand& options) {
  const auto facts = co_await survey::cluster_facts(cluster);
  if (!facts) co_return failed(facts.error());
  survey::CheckFacts all;
  all.cluster = *facts;
  const survey::NodeLoss loss = co_await survey::read_node_loss(&cluster, &all);
  co_await survey::add_health_facts(&cluster, &all);
  const bool quorum_lost = survey::quorum_is_lost(all);
  const survey::Findings findings = survey::health_findings(all);
  const std::string outage = outage_text(*facts);
  const survey::RackVerdict racks = survey::judge_rack_loss(all);
  // Without a quorum, the brokers repeat what they heard last.
  const std::string balancing(all.balancing && !quorum_lost ? to_string(all.balancing->state) : "");
  if (options.client.json) {
    json::object document = overview_document(*facts);
    add_node_loss(loss, document);
    add_rack_loss(racks, document);
    document["balancing"] = balancing.empty() ? json::value() : json::value(balancing);
    document["quorum_lost"] = quorum_lost;
    document["healthy"] = outage.empty() && !survey::ends_health(findings);
    document["findings"] = findings_document(findings);
    print_json(document);
  } else if (quorum_lost) {
    std::cout << coloured("The metadata quorum has no leader.", Colour::kRed)
              << " Start the controllers; `moldau check` has the details.\nThe leaders below may "
                 "be out of date.\n";
    print_overview(*facts);
  } else {
    print_overview(*facts);
    if (!balancing.empty()) std::cout << "balancing: " << balancing << "\n";
    if (const std::size_t copying = facts->partitions().copying; copying > 0) {
      std::cout << base::counted(copying, "partition is", "partitions are")
                << " moving; `moldau cluster moves` shows how much is left\n";
    }
    print_health(outage, findings);
    print_refused_writes(all);
    print_unchecked(all);
    // Nobody expects it of one node or two.
    if (loss.nodes > 2) print_node_loss(loss);
    print_rack_loss(racks);
  }
  co_return kExitDone;
}

rt::Task<int> show_features(client::Cluster& cluster, const ClusterCommand& options) {
  const auto features = co_await client::Admin(cluster).features();
  if (!features) co_return failed(features.error());
  Table table({"FEATURE", ">IN FORCE", ">POSSIBLE"});
  json::array documents;
  for (const client::FeatureLevel& feature : *features) {
    table.add({feature.name, survey::level_text(feature.name, feature.finalized),
               survey::level_text(feature.name, feature.supported_max)});
    documents.push_back(json::object{{"feature", feature.name},
                                     {"finalized", feature.finalized},
                                     {"supported_max", feature.supported_max}});
  }
  options.client.json ? print_json(documents) : table.print();
  co_return kExitDone;
}

rt::Task<int> show_disks(client::Cluster& cluster, const ClusterCommand& options) {
  const auto facts = co_await survey::cluster_facts(cluster);
  if (!facts) co_return failed(facts.error());
  Table table({">BROKER", "DIRECTORY", "STATE", ">DATA", ">DISK", ">FREE"});
  json::array documents;
  const auto size = [](std::int64_t bytes) {
    return bytes < 0 ? std::string("unknown") : human_bytes(static_cast<double>(bytes));
  };
  int code = kExitDone;
  for (const survey::BrokerFacts& broker : facts->brokers) {
    documents.push_back(
        json::object{{"broker", broker.id.value()}, {"dirs", dirs_document(broker)}});
    if (!broker.problem.empty()) {
      print_error(broker.problem);
      code = kExitFailed;
    }
    for (const survey::LogDirFacts& dir : broker.dirs) {
      const char* state = dir.cordoned ? "cordoned" : "fine";
      if (dir.failed) state = "failed";
      table.add({std::to_string(broker.id.value()), dir.path, state, size(dir.data_bytes),
                 size(dir.total_bytes), size(dir.free_bytes)});
    }
  }
  options.client.json ? print_json(documents) : table.print();
  co_return code;
}

}  // namespace

void add_cluster(CLI::App& app, Action& action) {
  auto overview = std::make_shared<ClusterCommand>();
  CLI::App* cluster = add_client_command(app, "cluster", "Nodes, disks and health; move partitions",
                                         overview, &show_overview, action);
  overview->client.add_watch_to(*cluster);
  cluster->require_subcommand(0, 1);
  cluster->footer(
      "Examples:\n"
      "  moldau cluster --watch\n"
      "  moldau cluster disks\n"
      "  moldau cluster rebalance --execute\n"
      "  moldau cluster features --json");

  CLI::App* features =
      add_client_command(*cluster, "features", "Show finalized and supported feature levels",
                         overview, &show_features, action);
  overview->client.add_watch_to(*features);
  features->footer("Example:\n  moldau cluster features");
  features->require_subcommand(0, 1);
  add_feature_upgrade(*features, action);

  CLI::App* disks =
      add_client_command(*cluster, "disks", "Show data directories with their used and free space",
                         overview, &show_disks, action);
  overview->client.add_watch_to(*disks);
  disks->footer("Example:\n  moldau cluster disks --watch");

  add_move_commands(*cluster, overview->client, action);
}

}  // namespace moldau::cmd
