// moldau topic trim: deletes the oldest records of partitions, up to a place. Only shown without
// --execute: nothing brings them back.
#include "cmd/moldau/admin/topic_trim.h"

#include <algorithm>
#include <iostream>
#include <map>
#include <memory>

#include "client/admin.h"
#include "client/protection_admin.h"
#include "client/settings_admin.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/start_position.h"
#include "cmd/moldau/common/topic_lookup.h"
#include "cmd/moldau/usage/value_checks.h"
#include "survey/protection_text.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;
using client::ClientErrorKind;
using client::ClientResult;

struct TrimOptions {
  ClientOptions client;
  std::string name;
  std::vector<std::int32_t> partitions;
  std::string before;
  bool execute = false;
};

struct LogCut {
  client::OffsetRange held;
  ClientResult<base::Offset> start;  // where the log begins afterwards
};
using TrimPlan = std::map<base::PartitionIndex, LogCut>;

// Within what the log holds, so that a partition with fewer records is no mistake.
base::Offset cut_at(const client::StartAt& place, const client::OffsetRange& held,
                    std::optional<base::Offset> first_not_older) {
  base::Offset offset = held.latest;
  switch (place.kind) {
    case client::StartAt::Kind::kEarliest:
      offset = held.earliest;
      break;
    case client::StartAt::Kind::kLatest:
      break;
    case client::StartAt::Kind::kOffset:
      offset = base::Offset(place.value);
      break;
    case client::StartAt::Kind::kTimestamp:
      offset = first_not_older.value_or(held.latest);
      break;
    case client::StartAt::Kind::kBeforeEnd:
      offset = held.latest + -place.value;
      break;
  }
  return std::clamp(offset, held.earliest, held.latest);
}

rt::Task<ClientResult<TrimPlan>> plan_trim(client::Cluster& cluster, const TrimOptions& options,
                                           const client::TopicInfo& topic, client::StartAt before) {
  client::Admin admin(cluster);
  const auto ranges = co_await admin.offsets(topic);
  std::vector<ClientResult<std::optional<base::Offset>>> by_time(topic.partitions.size());
  if (before.kind == client::StartAt::Kind::kTimestamp) {
    by_time = co_await admin.offsets_at(topic, base::Timestamp(before.value));
  }
  std::vector<std::int32_t> wanted = options.partitions;
  for (std::size_t i = 0; options.partitions.empty() && i < ranges.size(); ++i) {
    wanted.push_back(static_cast<std::int32_t>(i));
  }
  TrimPlan plan;
  for (const std::int32_t partition : wanted) {
    const auto index = static_cast<std::size_t>(partition);
    if (index >= ranges.size()) {
      co_return client::fail(ClientErrorKind::kUsage,
                             "topic " + options.name + " has " + std::to_string(ranges.size()) +
                                 " partitions; there is no " + std::to_string(partition));
    }
    const client::OffsetRange held = CO_TRY(ranges[index]);
    const std::optional<base::Offset> first_not_older = CO_TRY(by_time[index]);
    plan.insert_or_assign(base::PartitionIndex(partition),
                          LogCut{.held = held, .start = cut_at(before, held, first_not_older)});
  }
  co_return plan;
}

rt::Task<> carry_out(client::Cluster& cluster, const client::TopicInfo& topic, TrimPlan& plan) {
  std::map<base::PartitionIndex, base::Offset> before;
  for (const auto& [partition, cut] : plan) before[partition] = *cut.start;
  client::Admin admin(cluster);
  for (auto& [partition, start] : co_await admin.delete_records(topic, std::move(before))) {
    if (!start) print_error(start.error().message);
    plan.at(partition).start = std::move(start);
  }
}

void print_cuts(const TrimPlan& plan, const TrimOptions& options, bool done) {
  json::array documents;
  Table table({">PARTITION", ">EARLIEST", ">NEW EARLIEST", ">LATEST"});
  for (const auto& [partition, cut] : plan) {
    table.add({std::to_string(partition.value()), std::to_string(cut.held.earliest.value()),
               cut.start ? std::to_string(cut.start->value()) : "-",
               std::to_string(cut.held.latest.value())});
    json::object entry{{"partition", partition.value()},
                       {"earliest", cut.held.earliest.value()},
                       {"new_earliest", nullptr},
                       {"latest", cut.held.latest.value()}};
    if (cut.start) entry["new_earliest"] = cut.start->value();
    if (!cut.start) entry["error"] = wire::to_string(cut.start.error().code);
    documents.push_back(std::move(entry));
  }
  if (options.client.json) {
    print_json(json::object{
        {"topic", options.name}, {"done", done}, {"partitions", std::move(documents)}});
    return;
  }
  table.print();
  if (!options.execute) std::cout << "Nothing was deleted. Add --execute to do it.\n";
}

// A plan must not promise what the brokers would refuse. A user who may not read the topic's
// settings still gets it.
rt::Task<ClientResult<void>> check_unprotected(client::Cluster* cluster, std::string topic) {
  const auto settings =
      co_await client::SettingsAdmin(*cluster).describe_one(client::ConfigResource::kTopic, topic);
  const std::string text = settings ? survey::protection_text(client::protection_in(*settings),
                                                              cluster->loop().wall_now())
                                    : "";
  if (text.empty()) co_return ClientResult<void>();
  co_return client::fail(wire::ErrorCode::kPolicyViolation,
                         "topic " + topic + " cannot be trimmed, because it is protected: " + text);
}

rt::Task<int> trim_topic(client::Cluster& cluster, const TrimOptions& options) {
  const auto before = parse_start("--before", options.before, cluster.loop().wall_now());
  if (!before) co_return failed(before.error());
  const base::TopicName name(options.name);
  client::Admin admin(cluster);
  const auto described = co_await admin.describe_topics({name});
  if (!described) co_return failed(described.error());
  const ClientResult<client::TopicInfo>& topic = described->front().info;
  if (!topic) co_return failed(co_await with_similar_topic(&cluster, name, topic.error()));
  const auto plausible = co_await reject_time_as_offset(&cluster, *before, {name});
  if (!plausible) co_return failed(plausible.error());
  if (!options.execute) {
    const auto allowed = co_await check_unprotected(&cluster, options.name);
    if (!allowed) co_return failed(allowed.error());
  }
  auto plan = co_await plan_trim(cluster, options, *topic, *before);
  if (!plan) co_return failed(plan.error());
  if (options.execute) co_await carry_out(cluster, *topic, *plan);
  const bool well =
      std::ranges::all_of(*plan, [](const auto& entry) { return entry.second.start.has_value(); });
  print_cuts(*plan, options, options.execute && well);
  co_return well ? kExitDone : kExitFailed;
}

}  // namespace

void add_topic_trim(CLI::App& topic, Action& action) {
  auto options = std::make_shared<TrimOptions>();
  CLI::App* command = add_client_command(topic, "trim", "Delete the oldest records of a topic",
                                         options, &trim_topic, action);
  command->add_option("name,--topic", options->name, "Name of the topic; also as --topic")
      ->required();
  command->add_option("--partition,-p", options->partitions, "Only these partitions (default: all)")
      ->allow_extra_args(false)
      ->check(zero_or_more());
  command
      ->add_option("--before", options->before,
                   "Delete records before this position: an offset, end, -N (keep the last N of "
                   "each partition), @MILLISECONDS, an ISO time or one like -7d")
      ->required();
  CLI::Option* execute = command->add_flag("--execute", options->execute,
                                           "Delete the records (default: only show the plan)");
  command->add_flag("--dry-run")
      ->description("Only show the plan, as without --execute")
      ->excludes(execute);
  command->footer(
      "Examples:\n"
      "  moldau topic trim orders --before 2026-01-31\n"
      "  moldau topic trim orders --partition 0 --before 12000 --execute");
}

}  // namespace moldau::cmd
