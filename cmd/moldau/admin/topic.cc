// moldau topic create|list|describe|alter|delete; trim is in topic_trim.cc.
#include <algorithm>
#include <iostream>
#include <memory>

#include "client/admin.h"
#include "client/protection_admin.h"
#include "client/settings_admin.h"
#include "cmd/moldau/admin/rack_warnings.h"
#include "cmd/moldau/admin/topic_erase.h"
#include "cmd/moldau/admin/topic_fork.h"
#include "cmd/moldau/admin/topic_protect.h"
#include "cmd/moldau/admin/topic_trim.h"
#include "cmd/moldau/check/schema_findings.h"
#include "cmd/moldau/command.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/common/topic_lookup.h"
#include "cmd/moldau/moves/move_run.h"
#include "cmd/moldau/usage/value_checks.h"
#include "config/audit_topic.h"
#include "config/rack_settings.h"
#include "survey/protection_text.h"
#include "survey/units.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;

struct TopicOptions {
  ClientOptions client;
  std::vector<std::string> names;
  std::int32_t partitions = -1;
  std::int16_t replication_factor = -1;
  std::vector<std::string> configs;
  std::int64_t throttle = 0;
  bool unless_there = false;
  bool only_check = false;
  bool internal = false;
  bool offsets = false;
};

std::vector<base::TopicName> topic_names(const TopicOptions& options) {
  return {options.names.begin(), options.names.end()};
}

json::array numbers(const std::vector<base::BrokerId>& ids) {
  json::array list;
  for (const base::BrokerId id : ids) list.emplace_back(id.value());
  return list;
}

// Reports what happened to each topic; `forgiven` is not a failure.
int report(const std::vector<client::TopicOutcome>& outcomes, const TopicOptions& options,
           std::string_view done, wire::ErrorCode forgiven) {
  json::array list;
  bool well = true;
  for (const client::TopicOutcome& outcome : outcomes) {
    const bool excused =
        !outcome.result && options.unless_there && outcome.result.error().code == forgiven;
    well = well && (outcome.result || excused);
    json::object entry{{"topic", outcome.name.value()}, {"ok", outcome.result || excused}};
    if (outcome.result && !outcome.result->is_zero()) entry["id"] = outcome.result->to_string();
    if (!outcome.result) entry["error"] = wire::to_string(outcome.result.error().code);
    list.push_back(std::move(entry));
    if (!outcome.result && !excused) {
      print_error(outcome.result.error().message);
    } else if (!options.client.json) {
      std::cout << (excused ? "unchanged" : done) << " topic " << outcome.name.value() << "\n";
    }
  }
  if (options.client.json) print_json(list);
  return well ? kExitDone : kExitFailed;
}

// So that the next command finds the change, whichever broker it asks.
rt::Task<> await_brokers(client::Admin* admin, const std::vector<client::TopicOutcome>* outcomes,
                         client::Admin::MetadataTest test) {
  std::vector<base::TopicName> changed;
  for (const client::TopicOutcome& outcome : *outcomes) {
    if (outcome.result) changed.push_back(outcome.name);
  }
  co_await admin->await_metadata(std::move(changed), std::move(test));
}

rt::Task<> suggest_topics(client::Cluster* cluster, std::vector<client::TopicOutcome>* outcomes) {
  for (auto& [name, result] : *outcomes) {
    if (!result) result.error() = co_await with_similar_topic(cluster, name, result.error());
  }
}

rt::Task<int> create(client::Cluster& cluster, const TopicOptions& options) {
  std::vector<client::NewTopic> topics;
  config::Values settings;
  for (const std::string& name : options.names) {
    client::NewTopic topic{.name = base::TopicName(name),
                           .partitions = options.partitions,
                           .replication_factor = options.replication_factor};
    for (const std::string& pair : options.configs) {
      const std::size_t equals = pair.find('=');
      if (equals == std::string::npos || equals == 0) {
        print_error("--config " + pair + ": write it as key=value");
        co_return kExitUsage;
      }
      const std::string key = pair.substr(0, equals);
      topic.configs.emplace_back(key, survey::plain_value(key, pair.substr(equals + 1)));
    }
    settings.insert(topic.configs.begin(), topic.configs.end());
    topics.push_back(std::move(topic));
  }
  client::Admin admin(cluster);
  const auto outcomes = co_await admin.create_topics(std::move(topics), options.only_check);
  if (!outcomes) co_return failed(outcomes.error());
  if (!options.only_check) {
    co_await await_brokers(&admin, &*outcomes,
                           [](const auto& topic) { return !topic.partitions.empty(); });
  }
  for (const client::TopicOutcome& one : *outcomes) {
    if (one.result) co_await warn_of_unchecked_schemas(&cluster, one.name.value(), settings);
  }
  if (const auto racks = settings.find(config::kLeaderRacksKey); racks != settings.end()) {
    std::vector<client::SettingChange> changes{{.name = racks->first, .value = racks->second}};
    co_await warn_of_rack_settings(&cluster, options.names.front(), std::move(changes));
  }
  co_return report(*outcomes, options, options.only_check ? "would create" : "created",
                   wire::ErrorCode::kTopicAlreadyExists);
}

rt::Task<int> alter(client::Cluster& cluster, const TopicOptions& options) {
  client::Admin admin(cluster);
  for (const base::TopicName& name : topic_names(options)) {
    if (name.view() != config::kAuditTopic) continue;
    print_error("warning: " + std::string(config::kAuditPartitionsWarning));
  }
  auto outcomes = co_await admin.create_partitions(topic_names(options), options.partitions,
                                                   options.only_check);
  if (!outcomes) co_return failed(outcomes.error());
  if (!options.only_check) {
    co_await await_brokers(&admin, &*outcomes, [count = options.partitions](const auto& topic) {
      return std::ssize(topic.partitions) >= count;
    });
  }
  co_await suggest_topics(&cluster, &*outcomes);
  co_return report(*outcomes, options, options.only_check ? "would alter" : "altered",
                   wire::ErrorCode::kNone);
}

rt::Task<int> alter_replicas(client::Cluster* cluster, const TopicOptions* options,
                             rt::StopToken interrupted) {
  client::Admin admin(*cluster);
  const auto topics = co_await admin.describe_topics(topic_names(*options));
  if (!topics) co_return failed(topics.error());
  std::set<base::TopicName> names;
  for (const client::TopicDescription& topic : *topics) {
    if (!topic.info) {
      co_return failed(co_await with_similar_topic(cluster, topic.name, topic.info.error()));
    }
    names.insert(topic.name);
  }
  MoveRequest request{.execute = !options->only_check,
                      .throttle = options->throttle,
                      .json = options->client.json,
                      .how_to_execute = "Leave out --dry-run to do it."};
  request.plan = [&](const PlanInput& input) {
    return as_plan(balance::plan_replication_factor(
        input.placement, names, static_cast<std::size_t>(options->replication_factor),
        input.settings));
  };
  co_return co_await run_moves(cluster, std::move(request), interrupted);
}

rt::Task<int> remove(client::Cluster& cluster, const TopicOptions& options) {
  client::Admin admin(cluster);
  auto outcomes = co_await admin.delete_topics(topic_names(options));
  if (!outcomes) co_return failed(outcomes.error());
  // A link may create a mirror again at once, under another id.
  co_await await_brokers(&admin, &*outcomes, [&outcomes](const auto& topic) {
    const auto is_replaced = [&topic](const client::TopicOutcome& one) {
      return one.name == topic.name && one.result && !one.result->is_zero() &&
             !topic.topic_id.is_zero() && *one.result != topic.topic_id;
    };
    return topic.partitions.empty() || std::ranges::any_of(*outcomes, is_replaced);
  });
  if (!options.unless_there) co_await suggest_topics(&cluster, &*outcomes);
  co_return report(*outcomes, options, "deleted", wire::ErrorCode::kUnknownTopicOrPartition);
}

rt::Task<int> list(client::Cluster& cluster, const TopicOptions& options) {
  client::Admin admin(cluster);
  auto topics = co_await admin.list_topics();
  if (!topics) co_return failed(topics.error());
  if (!options.internal) std::erase_if(*topics, [](const auto& topic) { return topic.internal; });
  json::array documents;
  Table table({"TOPIC", ">PARTITIONS", ">REPLICAS", "ID"});
  for (const client::TopicInfo& topic : *topics) {
    const std::size_t replicas =
        topic.partitions.empty() ? 0 : topic.partitions.front().counted_replicas().size();
    table.add({topic.name.value(), std::to_string(topic.partitions.size()),
               std::to_string(replicas), topic.id.to_string()});
    documents.push_back(json::object{{"topic", topic.name.value()},
                                     {"id", topic.id.to_string()},
                                     {"partitions", topic.partitions.size()},
                                     {"replicas", replicas},
                                     {"internal", topic.internal}});
  }
  options.client.json ? print_json(documents) : table.print();
  co_return kExitDone;
}

struct Described {
  client::TopicInfo info;
  std::vector<client::ClientResult<client::OffsetRange>> offsets;  // empty when not asked for
  client::SettingsAdmin::Settings configs;
  base::Timestamp now;
};

// Configs that are set on the topic itself.
constexpr std::int8_t kTopicSource = 1;

void print_described(const Described& topic) {
  std::cout << topic.info.name.value() << "  id " << topic.info.id.to_string() << "\n";
  for (const auto& config : topic.configs.configs) {
    if (config.config_source != kTopicSource && !config.read_only) continue;
    std::cout << "  " << config.name << " = " << printable(config.value.value_or("")) << "\n";
  }
  const std::string kept = survey::protection_text(client::protection_in(topic.configs), topic.now);
  if (!kept.empty()) std::cout << "  protected: " << printable(kept) << "\n";
  std::vector<std::string> heads{">PARTITION", ">LEADER", ">EPOCH", "REPLICAS", "ISR"};
  if (!topic.offsets.empty()) heads.insert(heads.end(), {">EARLIEST", ">LATEST"});
  Table table(heads);
  for (std::size_t i = 0; i < topic.info.partitions.size(); ++i) {
    const client::PartitionInfo& partition = topic.info.partitions[i];
    std::vector<std::string> row{
        std::to_string(i),
        partition.leader == base::kNoBroker ? "none" : std::to_string(partition.leader.value()),
        std::to_string(partition.leader_epoch.value()), broker_list(partition.replicas),
        broker_list(partition.isr)};
    if (i < topic.offsets.size()) {
      const auto& range = topic.offsets[i];
      row.push_back(range ? std::to_string(range->earliest.value()) : "-");
      row.push_back(range ? std::to_string(range->latest.value()) : "-");
    }
    table.add(std::move(row));
  }
  table.print();
}

json::object described_document(const Described& topic) {
  json::object configs;
  for (const auto& config : topic.configs.configs) {
    if (config.config_source != kTopicSource && !config.read_only) continue;
    configs[config.name] = config.value.value_or("");
  }
  json::array partitions;
  for (std::size_t i = 0; i < topic.info.partitions.size(); ++i) {
    const client::PartitionInfo& partition = topic.info.partitions[i];
    json::object entry{{"partition", i},
                       {"leader", partition.leader.value()},
                       {"leader_epoch", partition.leader_epoch.value()},
                       {"replicas", numbers(partition.replicas)},
                       {"isr", numbers(partition.isr)}};
    if (i < topic.offsets.size()) {
      const auto& range = topic.offsets[i];
      entry["earliest"] = range ? json::value(range->earliest.value()) : json::value(nullptr);
      entry["latest"] = range ? json::value(range->latest.value()) : json::value(nullptr);
    }
    partitions.push_back(std::move(entry));
  }
  return {{"topic", topic.info.name.value()},
          {"id", topic.info.id.to_string()},
          {"configs", std::move(configs)},
          {"retention", retention_document(client::protection_in(topic.configs), topic.now)},
          {"partitions", std::move(partitions)}};
}

rt::Task<client::ClientResult<Described>> describe_one(client::Cluster& cluster,
                                                       client::TopicDescription topic,
                                                       bool with_offsets) {
  Described described{.info = CO_TRY(std::move(topic.info)), .now = cluster.loop().wall_now()};
  client::SettingsAdmin settings(cluster);
  described.configs =
      CO_TRY(co_await settings.describe_one(client::ConfigResource::kTopic, topic.name.value()));
  if (with_offsets) described.offsets = co_await client::Admin(cluster).offsets(described.info);
  const auto unknown =
      std::ranges::find_if(described.offsets, [](const auto& one) { return !one; });
  if (unknown != described.offsets.end()) print_error("not seen: " + unknown->error().message);
  co_return described;
}

rt::Task<int> describe(client::Cluster& cluster, const TopicOptions& options) {
  client::Admin admin(cluster);
  auto topics = co_await admin.describe_topics(topic_names(options));
  if (!topics) co_return failed(topics.error());
  json::array documents;
  bool well = true;
  for (client::TopicDescription& topic : *topics) {
    const std::string name = topic.name.value();
    const auto described = co_await describe_one(cluster, std::move(topic), options.offsets);
    if (!described) {
      well = false;
      failed(co_await with_similar_topic(&cluster, base::TopicName(name), described.error()));
      documents.push_back(
          json::object{{"topic", name}, {"error", wire::to_string(described.error().code)}});
    } else if (options.client.json) {
      documents.push_back(described_document(*described));
    } else {
      print_described(*described);
    }
  }
  if (options.client.json) print_json(documents);
  co_return well ? kExitDone : kExitFailed;
}

void add_topic_alter(CLI::App& topic, Action& action) {
  auto options = std::make_shared<TopicOptions>();
  CLI::App* command = topic.add_subcommand("alter", "Add partitions, or change the replicas");
  options->client.add_to(*command);
  command->add_option("name,--topic", options->names, "Names of the topics; also as --topic")
      ->required();
  CLI::Option* partitions =
      command
          ->add_option("--partitions,-p", options->partitions,
                       "New total of partitions; keys then map to different partitions")
          ->check(above_zero());
  CLI::Option* factor = command
                            ->add_option("--replication-factor,-r", options->replication_factor,
                                         "Replicas of each partition; waits until they are in sync")
                            ->check(above_zero())
                            ->excludes(partitions);
  add_throttle_option(*command, options->throttle)->needs(factor);
  command->add_flag("--dry-run,--validate-only", options->only_check,
                    "Only say whether it would work");
  command->footer(
      "Examples:\n"
      "  moldau topic alter orders --partitions 24\n"
      "  moldau topic alter orders __consumer_offsets --replication-factor 3 --throttle 50MB");
  command->callback([options, partitions, factor, &action] {
    if (partitions->empty() && factor->empty()) {
      throw CLI::RequiredError("--partitions or --replication-factor");
    }
    action = [options] {
      if (options->partitions > 0) return with_cluster(*options, &alter);
      return with_cluster(options->client, options.get(), &alter_replicas);
    };
  });
}

}  // namespace

void add_topic(CLI::App& app, Action& action) {
  CLI::App* topic = app.add_subcommand("topic", "Create, list, describe, change and delete topics");
  topic->require_subcommand(1);
  topic->footer(
      "Examples:\n"
      "  moldau topic create orders --partitions 12 --config retention.ms=1d\n"
      "  moldau topic list --json\n"
      "  moldau topic describe orders --offsets\n"
      "  moldau topic alter orders --partitions 24\n"
      "  moldau topic trim orders --before 2026-01-31 --execute\n"
      "  moldau topic fork orders orders-before --at -1h\n"
      "  moldau topic delete orders");

  auto made = std::make_shared<TopicOptions>();
  CLI::App* command = add_client_command(*topic, "create", "Create topics", made, &create, action);
  command->add_option("name,--topic", made->names, "Names of the topics; also as --topic")
      ->required();
  command->add_option("--partitions,-p", made->partitions, "Partitions (default: the cluster's)")
      ->check(above_zero());
  command
      ->add_option("--replication-factor,-r", made->replication_factor,
                   "Replicas of each partition (default: the cluster's)")
      ->check(above_zero());
  command
      ->add_option("--config,-c", made->configs,
                   "Settings of the topics; times may be 7d, 12h, 30m; sizes 1GiB, 10MB")
      ->allow_extra_args(false)
      ->type_name("KEY=VALUE");
  command->add_flag("--if-not-exists", made->unless_there, "Succeed if the topic exists already");
  command->add_flag("--dry-run,--validate-only", made->only_check,
                    "Only say whether it would work");
  command->footer(
      "Example:\n  moldau topic create orders --partitions 12 --config retention.ms=-1");

  auto listed = std::make_shared<TopicOptions>();
  command = add_client_command(*topic, "list", "List topics", listed, &list, action);
  listed->client.add_watch_to(*command);
  command->add_flag("--internal", listed->internal, "Internal topics too");
  command->footer("Example:\n  moldau topic list --json");

  auto told = std::make_shared<TopicOptions>();
  command = add_client_command(*topic, "describe", "Show partitions, replicas and settings", told,
                               &describe, action);
  told->client.add_watch_to(*command);
  command->add_option("name,--topic", told->names, "Names of the topics; also as --topic")
      ->required();
  command->add_flag("--offsets", told->offsets, "First and next offset of each partition");
  command->footer("Example:\n  moldau topic describe orders --offsets");

  add_topic_alter(*topic, action);
  add_topic_trim(*topic, action);
  add_topic_erase(*topic, action);
  add_topic_fork(*topic, action);
  add_topic_protection(*topic, action);

  auto gone = std::make_shared<TopicOptions>();
  command = add_client_command(*topic, "delete", "Delete topics and their records", gone, &remove,
                               action);
  command->add_option("name,--topic", gone->names, "Names of the topics; also as --topic")
      ->required();
  command->add_flag("--if-exists", gone->unless_there, "Succeed if the topic does not exist");
  command->footer("Example:\n  moldau topic delete orders --if-exists");
}

}  // namespace moldau::cmd
