#include "cmd/moldau/moves/elect.h"

#include <algorithm>
#include <iostream>
#include <map>
#include <memory>
#include <optional>

#include <fmt/core.h>

#include "base/result.h"
#include "base/text.h"
#include "client/admin.h"
#include "client/reassignment_admin.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/topic_lookup.h"
#include "cmd/moldau/moves/cluster_placement.h"
#include "cmd/moldau/usage/value_checks.h"
#include "metadata/replica_status_tag.h"
#include "wire/describe_log_dirs_request.h"
#include "wire/describe_log_dirs_response.h"
#include "wire/log_end.h"
#include "wire/topic_entry.h"

namespace moldau::cmd {
namespace {

struct ElectOptions {
  const ClientOptions* client = nullptr;  // those of `moldau cluster`
  std::vector<std::string> topics;
  std::vector<std::int32_t> partitions;
  std::vector<std::int32_t> without;
  bool execute = false;
};

struct LogElection {
  std::vector<base::BrokerId> replicas;
  std::map<base::BrokerId, wire::LogEnd> ends;  // of the brokers that have reported one
  metadata::ReplicaStatuses statuses;           // empty from brokers of Kafka
  base::BrokerId winner = base::kNoBroker;
  std::string error;
};
using LogElections = std::map<base::TopicPartition, LogElection>;
using PartitionsByBroker = std::map<base::BrokerId, std::vector<base::TopicPartition>>;

rt::Task<client::ClientResult<std::vector<client::TopicInfo>>> read_chosen_topics(
    client::Cluster* cluster, const ElectOptions* options) {
  client::Admin admin(*cluster);
  if (options->topics.empty()) co_return co_await admin.list_topics();
  std::vector<base::TopicName> names(options->topics.begin(), options->topics.end());
  const auto described = CO_TRY(co_await admin.describe_topics(std::move(names)));
  std::vector<client::TopicInfo> topics;
  for (const auto& [name, topic] : described) {
    if (!topic)
      co_return std::unexpected(co_await with_similar_topic(cluster, name, topic.error()));
    topics.push_back(*topic);
  }
  co_return topics;
}

rt::Task<client::ClientResult<LogElections>> find_leaderless(client::Cluster* cluster,
                                                             const ElectOptions* options) {
  const auto topics = CO_TRY(co_await read_chosen_topics(cluster, options));
  LogElections elections;
  for (const client::TopicInfo& topic : topics) {
    for (const std::int32_t index : options->partitions) {
      if (std::cmp_less(index, topic.partitions.size())) continue;
      co_return client::fail(
          wire::ErrorCode::kUnknownTopicOrPartition,
          fmt::format("topic {} has no partition {}", topic.name.value(), index));
    }
    std::int32_t index = 0;
    for (const client::PartitionInfo& partition : topic.partitions) {
      const bool wanted =
          options->partitions.empty() || std::ranges::count(options->partitions, index) > 0;
      if (wanted && partition.leader == base::kNoBroker) {
        elections[{topic.name, base::PartitionIndex(index)}].replicas = partition.replicas;
      }
      ++index;
    }
  }
  co_return elections;
}

void add_log_ends(const wire::DescribeLogDirsResponse& response, LogElections& elections) {
  for (const auto& directory : response.results) {
    for (const auto& topic : directory.topics) {
      for (const auto& partition : topic.partitions) {
        const auto election = elections.find({topic.name, partition.partition_index});
        if (election == elections.end()) continue;
        const auto log = wire::log_end_in(partition.unknown_tags);
        if (log) election->second.ends[log->broker] = log->end;
        election->second.statuses.merge(metadata::replica_statuses_in(partition.unknown_tags));
      }
    }
  }
}

rt::Task<> read_log_ends(client::Cluster* cluster, const ElectOptions* options,
                         LogElections* elections) {
  PartitionsByBroker asked;
  for (const auto& [id, election] : *elections) {
    for (const base::BrokerId broker : election.replicas) asked[broker].push_back(id);
  }
  for (const auto& [broker, ids] : asked) {
    const bool listed = std::ranges::count(cluster->brokers(), broker, &client::BrokerInfo::id) > 0;
    if (!listed || std::ranges::count(options->without, broker.value()) > 0) continue;
    wire::DescribeLogDirsRequest request;
    auto& topics = request.topics.emplace();
    for (const base::TopicPartition& id : ids) {
      wire::entry_of_topic(topics, id.topic).partitions.push_back(id.partition);
    }
    request.unknown_tags.push_back({.tag = wire::kLogEndTag, .bytes = {}});
    const auto response =
        co_await cluster->call_broker<wire::DescribeLogDirsResponse>(broker, std::move(request));
    if (!response) {
      print_error(response.error().message);
    } else if (response->error_code != wire::ErrorCode::kNone) {
      print_error(fmt::format("broker {} does not describe its logs: {}", broker.value(),
                              wire::to_string(response->error_code)));
    } else {
      add_log_ends(*response, *elections);
    }
  }
}

void choose_winner(const ElectOptions& options, LogElection& election) {
  std::optional<base::BrokerId> best;
  std::string silent;
  for (const base::BrokerId broker : election.replicas) {
    if (std::ranges::count(options.without, broker.value()) > 0) continue;
    if (!election.ends.contains(broker)) {
      base::append_listed(silent, std::to_string(broker.value()), ",");
    } else if (!best || election.ends.at(broker) > election.ends.at(*best)) {
      best = broker;
    }
  }
  if (!best) {
    election.error = "no replica has reported its log; start one of its brokers";
  } else if (!silent.empty()) {
    election.error = fmt::format(
        "broker {0} has not reported its log and may have more records; start it, or give them up "
        "with --without {0}",
        silent);
  } else {
    election.winner = *best;
  }
}

rt::Task<> elect_winners(client::Cluster* cluster, LogElections* elections) {
  PartitionsByBroker won;
  for (const auto& [id, election] : *elections) {
    if (election.error.empty()) won[election.winner].push_back(id);
  }
  for (const auto& [broker, ids] : won) {
    const auto rejected = co_await client::ReassignmentAdmin(cluster).elect_leaders(ids, broker);
    if (!rejected) {
      for (const auto& id : ids) elections->at(id).error = rejected.error().message;
      continue;
    }
    for (const client::PartitionError& one : *rejected) {
      (*elections)[one.partition].error = one.error.message;
    }
  }
}

// Why the controller does not elect the replica by itself. Empty when no broker has said so.
std::string obstacle_of(const LogElection& election, base::BrokerId broker) {
  const auto found = election.statuses.find(broker);
  if (found == election.statuses.end()) return "";
  const metadata::ReplicaStatus status = found->second;
  const auto mandate = metadata::may_lead(status, metadata::Election::kOnline);
  if (mandate) return "";
  const bool awaited = status.presence == metadata::Presence::kFenced &&
                       status.records <= metadata::Records::kEligible;
  return (awaited ? "is eligible, but " : "") + std::string(metadata::to_text(mandate.error()));
}

void print_elections_as_json(const LogElections& elections, bool done) {
  boost::json::array entries;
  for (const auto& [id, election] : elections) {
    boost::json::array logs;
    for (const auto& [broker, end] : election.ends) {
      logs.emplace_back(boost::json::object{{"broker", broker.value()},
                                            {"last_epoch", end.last_epoch.value()},
                                            {"end_offset", end.offset.value()}});
    }
    boost::json::array reasons;
    for (const base::BrokerId broker : election.replicas) {
      const std::string reason = obstacle_of(election, broker);
      if (reason.empty()) continue;
      reasons.emplace_back(boost::json::object{{"broker", broker.value()}, {"reason", reason}});
    }
    boost::json::object entry{{"topic", id.topic.value()},
                              {"partition", id.partition.value()},
                              {"logs", std::move(logs)},
                              {"reasons", std::move(reasons)},
                              {"leader", nullptr}};
    if (election.error.empty()) entry["leader"] = election.winner.value();
    if (!election.error.empty()) entry["error"] = election.error;
    entries.push_back(std::move(entry));
  }
  print_json(boost::json::object{{"done", done}, {"partitions", std::move(entries)}});
}

void print_elections(const LogElections& elections, bool execute) {
  if (elections.empty()) {
    std::cout << "No partition needs an election.\n";
    return;
  }
  Table table(
      {"PARTITION", ">BROKER", ">LAST EPOCH", ">END OFFSET", "RESULT", "WHY NOT ELECTED SO FAR"});
  for (const auto& [id, election] : elections) {
    for (const base::BrokerId broker : election.replicas) {
      const auto end = election.ends.find(broker);
      const bool known = end != election.ends.end();
      const char* const result = execute ? "elected" : "would lead";
      table.add({id.to_string(), std::to_string(broker.value()),
                 known ? std::to_string(end->second.last_epoch.value()) : "-",
                 known ? std::to_string(end->second.offset.value()) : "-",
                 election.error.empty() && broker == election.winner ? result : "",
                 obstacle_of(election, broker)});
    }
  }
  table.print();
  if (!execute) {
    std::cout << "Nothing was changed. Add --execute to elect; the other replicas then drop the "
                 "records that the leader lacks.\n";
  }
  for (const auto& [id, election] : elections) {
    if (!election.error.empty()) print_error(id.to_string() + ": " + election.error);
  }
}

rt::Task<int> elect_by_logs(client::Cluster* cluster, const ElectOptions* options,
                            rt::StopToken interrupted) {
  auto elections = co_await find_leaderless(cluster, options);
  if (!elections) co_return failed(elections.error());
  co_await read_log_ends(cluster, options, &*elections);
  if (interrupted.stop_requested()) co_return kExitFailed;
  for (auto& [id, election] : *elections) choose_winner(*options, election);
  if (options->execute) co_await elect_winners(cluster, &*elections);
  HiddenWork hidden{.state = "without a leader"};
  if (options->topics.empty()) {
    hidden.is_needed = [](const auto& partition) { return partition.leader == base::kNoBroker; };
  }
  const auto whole = co_await check_hidden_work(cluster, std::move(hidden));
  const bool well = whole && std::ranges::all_of(*elections, [](const auto& entry) {
                      return entry.second.error.empty();
                    });
  if (options->client->json) {
    print_elections_as_json(*elections, options->execute && well);
  } else if (whole || !elections->empty()) {
    print_elections(*elections, options->execute);
  }
  if (!whole) print_error(whole.error().message);
  co_return well ? kExitDone : kExitFailed;
}

}  // namespace

void add_elect_command(CLI::App& cluster, ClientOptions& client, Action& action) {
  auto options = std::make_shared<ElectOptions>(ElectOptions{.client = &client});
  CLI::App* command = cluster.add_subcommand(
      "elect", "Give partitions without a leader to the replica with the newest log");
  client.add_to(*command);
  command->callback([options, &action] {
    action = [options] { return with_cluster(*options->client, options.get(), &elect_by_logs); };
  });
  CLI::Option* topic =
      command->add_option("--topic,-t", options->topics, "Only these topics (default: all)")
          ->allow_extra_args(false);
  command->add_option("--partition,-p", options->partitions, "Only these partitions (default: all)")
      ->allow_extra_args(false)
      ->needs(topic)
      ->check(zero_or_more());
  command
      ->add_option("--without", options->without,
                   "Discard the records that only these brokers have, such as one that is gone")
      ->delimiter(',')
      ->check(zero_or_more());
  CLI::Option* execute = command->add_flag("--execute", options->execute,
                                           "Elect the leaders (default: only compare the logs)");
  command->add_flag("--dry-run")
      ->description("Only compare the logs, as without --execute")
      ->excludes(execute);
  command->footer(
      "Examples:\n"
      "  moldau cluster elect\n"
      "  moldau cluster elect --topic orders --partition 0 --without 3 --execute");
}

}  // namespace moldau::cmd
