// moldau txn list|describe|abort.
#include <algorithm>
#include <iostream>
#include <memory>
#include <set>

#include "client/admin.h"
#include "client/settings_admin.h"
#include "client/transactional_producer.h"
#include "client/txn_admin.h"
#include "cmd/moldau/command.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/common/topic_lookup.h"
#include "cmd/moldau/common/unseen.h"
#include "cmd/moldau/usage/value_checks.h"
#include "config/link_settings.h"
#include "survey/cluster_facts.h"

namespace moldau::cmd {
namespace {

struct TxnOptions {
  ClientOptions client;
  std::vector<std::string> ids;
  std::string state;
  std::string topic;
  std::int32_t partition = 0;
  std::int64_t offset = 0;
};

std::string txn_age(std::optional<base::Timestamp> since, base::Timestamp now) {
  if (!since || *since < base::Timestamp(0)) return "-";
  return human_duration(std::chrono::milliseconds(std::max<std::int64_t>(0, now - *since)));
}

boost::json::value txn_time(std::optional<base::Timestamp> since) {
  if (!since || *since < base::Timestamp(0)) return nullptr;
  return boost::json::value(iso_time(*since));
}

boost::json::object txn_document(const client::TxnDescription& txn) {
  boost::json::array partitions;
  for (const base::TopicPartition& one : txn.partitions) {
    partitions.push_back(
        boost::json::object{{"topic", one.topic.value()}, {"partition", one.partition.value()}});
  }
  return {{"transactional_id", txn.id.value()},           {"state", txn.state},
          {"coordinator", txn.coordinator.value()},       {"producer_id", txn.producer_id.value()},
          {"producer_epoch", txn.producer_epoch.value()}, {"timeout_ms", txn.timeout.count()},
          {"open_since", txn_time(txn.open_since)},       {"partitions", std::move(partitions)}};
}

rt::Task<int> list_txns(client::Cluster* cluster, const TxnOptions* options) {
  const std::string wanted = CLI::detail::to_lower(options->state);
  client::TxnFilter filter = client::TxnFilter::open();
  // Any other state leaves the filter empty.
  std::erase_if(filter.states, [&](const std::string& state) {
    return wanted.empty() || !CLI::detail::to_lower(state).starts_with(wanted);
  });
  const auto listed = co_await client::TxnAdmin(*cluster).list(filter);
  if (!listed) co_return failed(listed.error());
  const base::Timestamp now = cluster->loop().wall_now();
  boost::json::array documents;
  Table table({"TRANSACTIONAL-ID", "STATE", ">PRODUCER", ">EPOCH", ">OPEN-FOR", ">PARTITIONS",
               ">COORDINATOR"});
  for (const client::TxnDescription& txn : *listed) {
    if (!CLI::detail::to_lower(txn.state).starts_with(wanted)) continue;
    table.add({txn.id.value(), txn.state, std::to_string(txn.producer_id.value()),
               std::to_string(txn.producer_epoch.value()), txn_age(txn.open_since, now),
               std::to_string(txn.partitions.size()), std::to_string(txn.coordinator.value())});
    documents.push_back(txn_document(txn));
  }
  options->client.json ? print_json(documents) : table.print();
  const auto whole = co_await check_coordinators(cluster, Coordinated::kTransactions);
  co_return whole ? kExitDone : failed(whole.error());
}

// Whether it is certain that the transactions without an owner have none.
rt::Task<client::ClientResult<void>> check_ownerless(client::Cluster* cluster,
                                                     std::vector<client::OpenTransaction> open) {
  std::vector<base::ProducerId> producers;
  for (const client::OpenTransaction& txn : open) {
    if (!txn.owner) producers.push_back(txn.producer_id);
  }
  if (producers.empty()) co_return {};
  co_return co_await check_all_owners_listed(cluster, std::move(producers));
}

// Why the transactions without an owner have none.
struct Ownerless {
  std::set<std::string> mirrors;
  bool is_certain = true;

  [[nodiscard]] bool is_mirrored(const client::OpenTransaction& txn) const {
    return mirrors.contains(txn.partition.topic.value());
  }
  [[nodiscard]] bool hangs(const client::OpenTransaction& txn) const {
    return !txn.owner && !is_mirrored(txn) && is_certain;
  }
};

// `open` is sorted, so the first transaction of a partition begins at its last stable offset.
bool holds_partition(const std::vector<client::OpenTransaction>& open, std::size_t i) {
  return i == 0 || open[i - 1].partition != open[i].partition;
}

bool is_wanted_txn(const client::OpenTransaction& txn, const TxnOptions& options) {
  return options.ids.empty() ||
         (txn.owner && std::ranges::count(options.ids, txn.owner->value()) > 0);
}

// The coordinator of a mirror's transaction is at the source, so that transaction does not hang.
rt::Task<std::set<std::string>> mirrors_among(client::Cluster* cluster,
                                              const std::vector<client::OpenTransaction>* open) {
  std::set<std::string> names;
  for (const client::OpenTransaction& txn : *open) {
    if (!txn.owner) names.insert(txn.partition.topic.value());
  }
  const auto says_mirror = [](const auto& one) {
    return config::is_copying(config::topic_link_of({{one.name, one.value.value_or("")}}).state);
  };
  const auto described = co_await client::SettingsAdmin(*cluster).describe(
      client::ConfigResource::kTopic, std::vector(names.begin(), names.end()));
  for (const auto& [name, settings] : described) {
    if (!settings || std::ranges::none_of(settings->configs, says_mirror)) names.erase(name);
  }
  co_return names;
}

boost::json::array open_documents(const std::vector<client::OpenTransaction>& open,
                                  const Ownerless& ownerless, const TxnOptions& options) {
  boost::json::array documents;
  for (std::size_t i = 0; i < open.size(); ++i) {
    const client::OpenTransaction& txn = open[i];
    if (!is_wanted_txn(txn, options)) continue;
    boost::json::object entry{{"topic", txn.partition.topic.value()},
                              {"partition", txn.partition.partition.value()},
                              {"first_offset", txn.first_offset.value()},
                              {"end", txn.high_watermark.value()},
                              {"holds_last_stable_offset", holds_partition(open, i)},
                              {"producer_id", txn.producer_id.value()},
                              {"producer_epoch", txn.producer_epoch.value()},
                              {"since", txn_time(txn.since)},
                              {"hanging", ownerless.hangs(txn)},
                              {"transactional_id", nullptr}};
    if (txn.owner) entry["transactional_id"] = txn.owner->value();
    documents.push_back(std::move(entry));
  }
  return documents;
}

void print_open(const std::vector<client::OpenTransaction>& open, const Ownerless& ownerless,
                const TxnOptions& options, base::Timestamp now) {
  Table table({"TOPIC", ">PARTITION", ">FROM", ">END", ">HOLDS-BACK", ">OPEN-FOR", ">PRODUCER",
               "TRANSACTIONAL-ID"});
  const client::OpenTransaction* hanging = nullptr;
  bool any = false;
  for (std::size_t i = 0; i < open.size(); ++i) {
    const client::OpenTransaction& txn = open[i];
    if (!is_wanted_txn(txn, options)) continue;
    any = true;
    const char* without_owner = ownerless.is_certain ? "(none: it hangs)" : "(not seen)";
    if (ownerless.is_mirrored(txn)) without_owner = "(at the mirror's source)";
    if (ownerless.hangs(txn) && hanging == nullptr) hanging = &txn;
    const std::int64_t held = std::max<std::int64_t>(0, txn.high_watermark - txn.first_offset);
    table.add({txn.partition.topic.value(), std::to_string(txn.partition.partition.value()),
               std::to_string(txn.first_offset.value()), std::to_string(txn.high_watermark.value()),
               holds_partition(open, i) ? std::to_string(held) : "-", txn_age(txn.since, now),
               std::to_string(txn.producer_id.value()),
               txn.owner ? txn.owner->value() : without_owner});
  }
  if (any) table.print();
  if (!any && options.ids.empty()) std::cout << "No transaction holds readers back.\n";
  if (hanging == nullptr) return;
  std::cout << "No coordinator will end a transaction that hangs. To drop its records there:\n"
            << "  moldau txn abort --topic " << escaped(hanging->partition.topic.value())
            << " --partition " << hanging->partition.partition.value() << " --offset "
            << hanging->first_offset.value() << "\n";
}

void print_txn(const client::TxnDescription& txn, base::Timestamp now) {
  std::cout << escaped(txn.id.value()) << "  " << escaped(txn.state);
  if (txn.open_since) std::cout << " for " << txn_age(txn.open_since, now);
  std::cout << ", timeout " << human_duration(txn.timeout) << ", producer "
            << txn.producer_id.value() << ", epoch " << txn.producer_epoch.value()
            << ", coordinator " << txn.coordinator.value() << "\n";
}

// The one of --topic; else those that the transactions have, or all.
rt::Task<client::ClientResult<std::vector<client::TopicInfo>>> topics_of_txns(
    client::Cluster* cluster, const TxnOptions* options,
    const std::vector<client::TxnDescription>* txns) {
  std::vector<client::TopicInfo> topics;
  if (!options->topic.empty()) {
    auto topic = CO_TRY(co_await find_topic(cluster, base::TopicName(options->topic)));
    topics.push_back(std::move(topic));
    co_return topics;
  }
  topics = CO_TRY(co_await client::Admin(*cluster).list_topics());
  if (options->ids.empty()) {
    survey::ClusterFacts facts;
    CO_TRY(co_await survey::add_hidden_topics(cluster, &facts));
    if (!facts.hidden.empty()) print_error("not seen: the topics that ACLs hide from you");
    co_return topics;
  }
  std::erase_if(topics, [&](const client::TopicInfo& topic) {
    return std::ranges::none_of(*txns, [&](const client::TxnDescription& txn) {
      return std::ranges::count(txn.partitions, topic.name, &base::TopicPartition::topic) > 0;
    });
  });
  co_return topics;
}

rt::Task<int> describe_txns(client::Cluster* cluster, const TxnOptions* options) {
  client::TxnAdmin admin(*cluster);
  std::vector<client::TxnDescription> txns;
  bool well = true;
  for (const std::string& id : options->ids) {
    auto txn = co_await admin.describe(base::TransactionalId(id));
    if (txn) {
      txns.push_back(std::move(*txn));
    } else {
      well = false;
      print_error(txn.error().message);
    }
  }
  auto topics = co_await topics_of_txns(cluster, options, &txns);
  if (!topics) co_return failed(topics.error());
  auto open = co_await admin.open_on(std::move(*topics));
  if (!open) co_return failed(open.error());
  Ownerless ownerless{.mirrors = co_await mirrors_among(cluster, &open->found)};
  if (options->ids.empty()) {
    const auto certain = co_await check_ownerless(cluster, open->found);
    ownerless.is_certain = certain.has_value();
    if (!certain) open->not_seen.push_back(certain.error());
  }
  const base::Timestamp now = cluster->loop().wall_now();
  if (options->client.json) {
    boost::json::array documents;
    for (const client::TxnDescription& txn : txns) documents.push_back(txn_document(txn));
    print_json(boost::json::object{{"transactions", std::move(documents)},
                                   {"open", open_documents(open->found, ownerless, *options)}});
  } else {
    for (const client::TxnDescription& txn : txns) print_txn(txn, now);
    if (!open->found.empty() || open->not_seen.empty())
      print_open(open->found, ownerless, *options, now);
  }
  for (const client::ClientError& error : open->not_seen) print_error("not seen: " + error.message);
  co_return well && open->not_seen.empty() ? kExitDone : kExitFailed;
}

// Taking the id is the only way to end a transaction on all its partitions from outside.
rt::Task<int> abort_by_id(client::Cluster* cluster, const TxnOptions* options) {
  const base::TransactionalId id(options->ids.front());
  const auto txn = co_await client::TxnAdmin(*cluster).describe(id);
  if (!txn && txn.error().code == wire::ErrorCode::kTransactionalIdNotFound) {
    print_error("transactional id " + id.value() +
                " does not exist (TRANSACTIONAL_ID_NOT_FOUND); `moldau txn list` shows the ids");
    co_return kExitFailed;
  }
  if (!txn) co_return failed(txn.error());
  if (txn->state != "Ongoing") {
    print_error("transactional id " + id.value() + " has no transaction to abort: its state is " +
                txn->state + "; nothing was changed");
    co_return kExitFailed;
  }
  client::TransactionalProducer successor(*cluster, {.id = id, .timeout = txn->timeout});
  const auto taken = co_await successor.init();
  co_await successor.close();
  if (!taken) co_return failed(taken.error());
  if (options->client.json) {
    print_json(boost::json::object{{"transactional_id", id.value()},
                                   {"fenced_producer_id", txn->producer_id.value()}});
  } else {
    std::cout << "The producer of " << escaped(id.value())
              << " is fenced, and what it had not committed is aborted.\n";
  }
  co_return kExitDone;
}

rt::Task<int> abort_at_offset(client::Cluster* cluster, const TxnOptions* options) {
  auto topic = co_await find_topic(cluster, base::TopicName(options->topic));
  if (!topic) co_return failed(topic.error());
  const base::TopicPartition partition{.topic = topic->name,
                                       .partition = base::PartitionIndex(options->partition)};
  client::TxnAdmin admin(*cluster);
  const auto open = co_await admin.open_on({std::move(*topic)});
  if (!open) co_return failed(open.error());
  const auto txn = std::ranges::find_if(open->found, [&](const client::OpenTransaction& one) {
    return one.partition == partition && one.first_offset.value() == options->offset;
  });
  const std::string where =
      "at offset " + std::to_string(options->offset) + " of " + partition.to_string();
  if (txn == open->found.end()) {
    if (!open->not_seen.empty()) co_return failed(open->not_seen.front());
    print_error("no open transaction begins " + where + "; `moldau txn describe --topic " +
                options->topic + "` shows those that are open");
    co_return kExitFailed;
  }
  if (const auto& owner = txn->owner) {
    print_error("the transaction " + where + " does not hang, and to abort it on one partition " +
                "would break atomicity; `moldau txn abort " + owner->value() +
                "` aborts all of it");
    co_return kExitFailed;
  }
  // A mirror acknowledges a marker without writing it.
  if (!(co_await mirrors_among(cluster, &open->found)).empty()) {
    print_error("topic " + options->topic +
                " is a mirror, so only its source or a failover can end the transaction " + where +
                "; nothing was changed");
    co_return kExitFailed;
  }
  if (const auto certain = co_await check_ownerless(cluster, std::vector(1, *txn)); !certain) {
    print_error("nothing was changed, since the transaction " + where +
                " may not hang: " + certain.error().message);
    co_return kExitFailed;
  }
  const auto aborted = co_await admin.abort_hanging(*txn);
  if (!aborted) co_return failed(aborted.error());
  if (options->client.json) {
    print_json(boost::json::object{{"topic", options->topic},
                                   {"partition", options->partition},
                                   {"first_offset", options->offset},
                                   {"producer_id", txn->producer_id.value()}});
  } else {
    std::cout << "The transaction of producer " << txn->producer_id.value() << " " << where
              << " is aborted.\n";
  }
  co_return kExitDone;
}

rt::Task<int> abort_txn(client::Cluster* cluster, const TxnOptions* options) {
  if (!options->ids.empty()) co_return co_await abort_by_id(cluster, options);
  if (!options->topic.empty()) co_return co_await abort_at_offset(cluster, options);
  print_error(
      "name a transactional id, or a hanging transaction by --topic, --partition, --offset");
  co_return kExitUsage;
}

void add_txn_abort(CLI::App& txn, Action& action) {
  const auto options = std::make_shared<TxnOptions>();
  CLI::App* command =
      add_client_command(txn, "abort", "Abort a transaction, to unblock read_committed consumers",
                         options, &abort_txn, action);
  CLI::Option* id =
      command->add_option("id", options->ids, "Transactional id; its producer is fenced")
          ->expected(1);
  CLI::Option* topic =
      command->add_option("--topic,-t", options->topic, "Topic of a transaction that hangs")
          ->excludes(id);
  CLI::Option* partition =
      command->add_option("--partition,-p", options->partition, "Its partition")
          ->check(zero_or_more())
          ->needs(topic);
  CLI::Option* offset = command->add_option("--offset", options->offset, "Its first offset there")
                            ->check(zero_or_more())
                            ->needs(topic);
  topic->needs(partition)->needs(offset);
  command->footer(
      "Examples:\n"
      "  moldau txn abort billing-1\n"
      "  moldau txn abort --topic orders --partition 2 --offset 18204");
}

}  // namespace

void add_txn(CLI::App& app, Action& action) {
  CLI::App* txn = app.add_subcommand("txn", "List, describe and abort transactions");
  txn->require_subcommand(1);
  txn->footer(
      "Examples:\n"
      "  moldau txn list\n"
      "  moldau txn describe --topic orders\n"
      "  moldau txn abort billing-1");

  const auto listed = std::make_shared<TxnOptions>();
  CLI::App* command =
      add_client_command(*txn, "list", "List transactional ids", listed, &list_txns, action);
  listed->client.add_watch_to(*command);
  command->add_option("--state", listed->state, "Only ids in this state, for example ongoing");
  command->footer("Example:\n  moldau txn list --state ongoing");

  const auto told = std::make_shared<TxnOptions>();
  command = add_client_command(*txn, "describe",
                               "Show which producers hold last stable offsets back, and since when",
                               told, &describe_txns, action);
  told->client.add_watch_to(*command);
  command->add_option("id", told->ids, "Only these transactional ids");
  command->add_option("--topic,-t", told->topic, "Only partitions of this topic");
  command->footer("Examples:\n  moldau txn describe\n  moldau txn describe billing-1 --json");

  add_txn_abort(*txn, action);
}

}  // namespace moldau::cmd
