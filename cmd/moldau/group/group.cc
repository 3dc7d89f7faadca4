// moldau group list|describe|watch|reset|export|delete.
#include "cmd/moldau/group/group.h"

#include <algorithm>
#include <iostream>
#include <memory>

#include "base/text.h"
#include "client/group_admin.h"
#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/common/unseen.h"
#include "cmd/moldau/group/group_changes.h"
#include "cmd/moldau/usage/value_checks.h"
#include "survey/group_lag.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;

constexpr std::string_view kNone = "-";
constexpr std::size_t kPartitionColumns = 6;
const std::map<std::string, std::int64_t> kSecondsByUnit{
    {"s", 1}, {"m", 60}, {"h", 3600}, {"d", 86400}};

rt::Task<int> list_groups(client::Cluster& cluster, const GroupOptions& options) {
  client::GroupAdmin admin(cluster);
  auto groups = co_await admin.list();
  if (!groups) co_return failed(groups.error());
  json::array documents;
  Table table({"GROUP", "STATE", "TYPE", ">COORDINATOR"});
  for (const client::ListedGroup& group : *groups) {
    if (!options.state.empty() &&
        !CLI::detail::to_lower(group.state).starts_with(CLI::detail::to_lower(options.state))) {
      continue;
    }
    table.add({escaped(group.id.value()), group.state, group.type,
               std::to_string(group.coordinator.value())});
    documents.push_back(json::object{{"group", group.id.value()},
                                     {"state", group.state},
                                     {"type", group.type},
                                     {"protocol_type", group.protocol_type},
                                     {"coordinator", group.coordinator.value()}});
  }
  options.client.json ? print_json(documents) : table.print();
  const auto whole = co_await check_coordinators(&cluster, Coordinated::kGroups);
  co_return whole ? kExitDone : failed(whole.error());
}

std::string text_of(const std::optional<std::int64_t>& number) {
  return number ? std::to_string(*number) : std::string(kNone);
}

std::string text_of(const std::optional<base::Duration>& time) {
  if (!time) return std::string(kNone);
  return time->count() == 0 ? "0" : human_duration(*time);
}

std::optional<base::Duration> behind(const survey::PartitionLag& lag, base::Timestamp now) {
  if (lag.records() == 0) return base::Duration(0);
  if (!lag.unread_since) return std::nullopt;
  return std::chrono::milliseconds(std::max<std::int64_t>(0, now - *lag.unread_since));
}

// Nothing when no record waits.
void print_share_waits(const survey::GroupLag& lag) {
  if (std::ranges::none_of(lag.partitions, [](const auto& one) { return one.waits.has_value(); })) {
    return;
  }
  Table table({"TOPIC", ">PARTITION", ">BACK-OFF", ">DELAY", ">KEY"});
  for (const survey::PartitionLag& one : lag.partitions) {
    if (!one.waits) continue;
    table.add({one.partition.topic.value(), std::to_string(one.partition.partition.value()),
               std::to_string(one.waits->backoff), std::to_string(one.waits->delay),
               std::to_string(one.waits->key)});
  }
  std::cout
      << "\nRecords that wait for their back-off, their delay or an earlier one of their key:\n";
  table.print();
}

// Of a share group, whose members read the same partitions.
void print_share_tables(const survey::GroupLag& lag, base::Timestamp now) {
  Table partitions({"TOPIC", ">PARTITION", ">START", ">END", ">LAG", ">BEHIND", ">MEMBERS"});
  for (const survey::PartitionLag& one : lag.partitions) {
    partitions.add({one.partition.topic.value(), std::to_string(one.partition.partition.value()),
                    one.committed ? std::to_string(one.committed->value()) : std::string(kNone),
                    one.offsets ? std::to_string(one.offsets->latest.value()) : std::string(kNone),
                    text_of(one.records()), text_of(behind(one, now)),
                    std::to_string(one.members.size())});
  }
  partitions.print();
  print_share_waits(lag);
  if (lag.group.members.empty()) return;
  Table members({"MEMBER", "CLIENT", "HOST", "PARTITIONS"});
  for (const client::DescribedMember& member : lag.group.members) {
    members.add({member.id, member.client_id, member.host,
                 member.assigned.empty() ? std::string(kNone) : short_list(member.assigned)});
  }
  std::cout << "\n";
  members.print();
}

// Of a streams group.
void print_task_table(const client::GroupDescription& group) {
  const auto listed = [](const std::vector<std::string>& tasks) {
    return tasks.empty() ? std::string(kNone) : base::join(tasks, ",");
  };
  Table members({"MEMBER", "CLIENT", "ACTIVE TASKS", "STANDBY TASKS"});
  for (const client::DescribedMember& member : group.members) {
    members.add(
        {member.id, member.client_id, listed(member.active_tasks), listed(member.standby_tasks)});
  }
  std::cout << "\n";
  members.print();
}

void print_group(const survey::GroupLag& lag, base::Timestamp now) {
  const auto& group = lag.group;
  std::cout << escaped(group.id.value()) << "  " << group.state;
  if (!group.assignor.empty()) std::cout << ", " << escaped(group.assignor);
  std::cout << ", " << group.members.size() << (group.members.size() == 1 ? " member" : " members");
  if (group.type != "classic") std::cout << ", " << group.type << " protocol";
  const auto classic = std::ranges::count(group.members, true, &client::DescribedMember::classic);
  if (group.type == "consumer" && classic > 0) std::cout << " (" << classic << " still classic)";
  if (const auto& last = group.last_rebalance) {
    std::cout << "; last rebalance at " << iso_time(last->at) << ": " << escaped(last->reason);
  }
  std::cout << "\n";
  if (group.type == "share") return print_share_tables(lag, now);
  Table table({"TOPIC", ">PARTITION", ">COMMITTED", ">END", ">LAG", ">BEHIND", "MEMBER", "HOST"});
  for (const survey::PartitionLag& partition : lag.partitions) {
    const auto time = behind(partition, now);
    const client::DescribedMember* member =
        partition.members.empty() ? nullptr : &group.members[partition.members.front()];
    table.add(
        {partition.partition.topic.value(), std::to_string(partition.partition.partition.value()),
         partition.committed ? std::to_string(partition.committed->value()) : std::string(kNone),
         partition.offsets ? std::to_string(partition.offsets->latest.value()) : std::string(kNone),
         text_of(partition.records()), text_of(time),
         member == nullptr ? std::string(kNone) : escaped(member->client_id),
         member == nullptr ? std::string(kNone) : member->host});
  }
  for (const client::DescribedMember& member : group.members) {
    if (!member.assigned.empty()) continue;  // One more than there are partitions, or no consumer.
    std::vector<std::string> row(kPartitionColumns, std::string(kNone));
    row.push_back(escaped(member.client_id));
    row.push_back(member.host);
    table.add(std::move(row));
  }
  table.print();
  if (group.type == "streams" && !group.members.empty()) print_task_table(group);
}

json::value rebalance_document(const std::optional<wire::LastRebalance>& last) {
  if (!last) return nullptr;
  return json::object{{"time", iso_time(last->at)}, {"reason", last->reason}};
}

json::object group_document(const survey::GroupLag& lag, base::Timestamp now) {
  const auto number = [](const std::optional<std::int64_t>& value) {
    return value ? json::value(*value) : json::value(nullptr);
  };
  json::array members;
  for (const client::DescribedMember& member : lag.group.members) {
    members.push_back(json::object{{"member_id", member.id},
                                   {"instance_id", member.instance_id},
                                   {"client_id", member.client_id},
                                   {"host", member.host},
                                   {"type", member.classic ? "classic" : lag.group.type},
                                   {"partitions", member.assigned.size()}});
    if (lag.group.type != "streams") continue;
    json::object& tasks = members.back().get_object();
    tasks["active_tasks"] = json::array(member.active_tasks.begin(), member.active_tasks.end());
    tasks["standby_tasks"] = json::array(member.standby_tasks.begin(), member.standby_tasks.end());
  }
  json::array partitions;
  for (const survey::PartitionLag& partition : lag.partitions) {
    json::object entry{{"topic", partition.partition.topic.value()},
                       {"partition", partition.partition.partition.value()},
                       {"committed", nullptr},
                       {"end", nullptr},
                       {"lag", number(partition.records())},
                       {"seconds_behind", nullptr},
                       {"member_id", nullptr}};
    if (partition.committed) entry["committed"] = partition.committed->value();
    if (partition.offsets) entry["end"] = partition.offsets->latest.value();
    if (const auto time = behind(partition, now)) {
      entry["seconds_behind"] = std::chrono::duration<double>(*time).count();
    }
    json::array ids;
    for (const std::size_t member : partition.members)
      ids.emplace_back(lag.group.members[member].id);
    if (!ids.empty()) entry["member_id"] = ids.front();
    if (lag.group.type == "share") entry["member_ids"] = std::move(ids);
    if (lag.group.type == "share") entry["waiting"] = nullptr;
    if (const auto& waits = partition.waits) {
      entry["waiting"] = {
          {"backoff", waits->backoff}, {"delay", waits->delay}, {"key", waits->key}};
    }
    partitions.push_back(std::move(entry));
  }
  return {{"group", lag.group.id.value()},
          {"state", lag.group.state},
          {"type", lag.group.type},
          {"protocol", lag.group.assignor},
          {"last_rebalance", rebalance_document(lag.group.last_rebalance)},
          {"members", std::move(members)},
          {"partitions", std::move(partitions)}};
}

// Whoever adds the lags up must know that some are missing.
rt::Task<> note_unseen_lag(client::Cluster* cluster, const survey::GroupLag* lag) {
  const auto unknown = std::ranges::find_if(lag->partitions, [](const survey::PartitionLag& one) {
    return one.committed && !one.offsets;
  });
  if (unknown != lag->partitions.end()) {
    print_error("not seen: the lag of group " + lag->group.id.value() +
                " in partitions whose end no leader has told, such as " +
                unknown->partition.to_string());
  }
  const auto whole = co_await check_hidden_offsets(cluster, lag->group.id,
                                                   client::offset_kind_of(lag->group.type));
  if (!whole) print_error(whole.error().message);
}

rt::Task<int> describe_groups(client::Cluster& cluster, const GroupOptions& options) {
  json::array documents;
  bool well = true;
  for (const std::string& name : options.names) {
    const auto lag = co_await survey::group_lag(cluster, base::GroupId(name));
    const base::Timestamp now = cluster.loop().wall_now();
    if (!lag) {
      well = false;
      print_error(lag.error().message);
      documents.push_back(
          json::object{{"group", name}, {"error", wire::to_string(lag.error().code)}});
    } else if (options.client.json) {
      documents.push_back(group_document(*lag, now));
    } else {
      print_group(*lag, now);
    }
    if (lag) co_await note_unseen_lag(&cluster, &*lag);
  }
  if (options.client.json) print_json(documents);
  co_return well ? kExitDone : kExitFailed;
}

void add_reset(CLI::App& group, Action& action) {
  auto options = std::make_shared<GroupOptions>();
  CLI::App* command = add_client_command(group, "reset", "Reset the offsets of a stopped group",
                                         options, reset_group, action);
  command->add_option("name,--group", options->names, "Name of the group; also as --group")
      ->required()
      ->expected(1);
  command
      ->add_option("--topic,-t", options->topics,
                   "Only these, TOPIC or TOPIC:0,2 (default: all that the group committed)")
      ->allow_extra_args(false)
      ->type_name("TOPIC[:PARTITIONS]");
  CLI::Option_group* where = command->add_option_group("Where to");
  where->add_option("--to", options->to,
                    "beginning, end, committed, an offset, -N (the last N), @MILLISECONDS, an ISO "
                    "time or one like -1h");
  where->add_option("--shift", options->shift,
                    "Shift the offsets by this many records; negative moves back");
  where->add_option("--ago", options->ago_seconds, "Reset to this long ago, like 90s, 15m, 2h, 1d")
      ->transform(CLI::AsNumberWithUnit(kSecondsByUnit, CLI::AsNumberWithUnit::UNIT_REQUIRED)
                      .description(""))
      ->type_name("TIME");
  where
      ->add_option("--file", options->file,
                   "Lines of TOPIC,PARTITION,OFFSET, as export writes them")
      ->check(CLI::ExistingFile);
  where->require_option(1);
  command->add_flag("--share", options->share,
                    "A group that does not exist yet is made as a share group");
  CLI::Option* execute =
      command->add_flag("--execute", options->execute, "Do it; without this it is only shown");
  command->add_flag("--dry-run")
      ->description("Only show it, as without --execute")
      ->excludes(execute);
  command->footer(
      "Examples:\n"
      "  moldau group reset billing --to beginning\n"
      "  moldau group reset billing --topic orders:0,2 --ago 2h --execute\n"
      "  moldau group reset workers --share --topic jobs --to beginning --execute");
}

void add_watch(CLI::App& group, Action& action) {
  auto options = std::make_shared<GroupOptions>();
  CLI::App* command =
      group.add_subcommand("watch", "Follow a group's members, assignments and lag");
  options->client.add_to(*command);
  command->add_option("name,--group", options->names, "Name of the group; also as --group")
      ->required()
      ->expected(1);
  command->add_option("--interval", options->interval_seconds, "Seconds between polls")
      ->capture_default_str()
      ->check(above_zero());
  command->footer("Example:\n  moldau group watch billing");
  command->callback(
      [options, &action] { action = [options] { return with_cluster(*options, &watch_group); }; });
}

}  // namespace

void add_group(CLI::App& app, Action& action) {
  CLI::App* group =
      app.add_subcommand("group", "Consumer groups and share groups: lag, members, offsets");
  group->require_subcommand(1);
  group->footer(
      "Examples:\n"
      "  moldau group list\n"
      "  moldau group describe billing\n"
      "  moldau group watch billing\n"
      "  moldau group reset billing --to 2026-01-31T12:00:00Z --execute");

  auto listed = std::make_shared<GroupOptions>();
  CLI::App* command =
      add_client_command(*group, "list", "List groups", listed, list_groups, action);
  listed->client.add_watch_to(*command);
  command->add_option("--state", listed->state, "Only groups in this state, for example stable");
  command->footer("Example:\n  moldau group list --state empty");

  auto told = std::make_shared<GroupOptions>();
  command = add_client_command(*group, "describe", "Show a group's lag, members and assignments",
                               told, describe_groups, action);
  told->client.add_watch_to(*command);
  command->add_option("name,--group", told->names, "Names of the groups; also as --group")
      ->required();
  command->footer("Example:\n  moldau group describe billing --json");

  add_watch(*group, action);
  add_reset(*group, action);

  auto exported = std::make_shared<GroupOptions>();
  command = add_client_command(*group, "export",
                               "Print a group's offsets as lines that reset --file reads", exported,
                               export_group, action);
  command->add_option("name,--group", exported->names, "Name of the group; also as --group")
      ->required()
      ->expected(1);
  command->footer("Example:\n  moldau group export billing >billing.csv");

  auto gone = std::make_shared<GroupOptions>();
  command =
      add_client_command(*group, "delete", "Delete groups that have no members, with their offsets",
                         gone, delete_groups, action);
  command->add_option("name,--group", gone->names, "Names of the groups; also as --group")
      ->required();
  command
      ->add_option(
          "--topic,-t", gone->topics,
          "Delete only the offsets of TOPIC or TOPIC:0,2; members that read other topics may stay")
      ->allow_extra_args(false)
      ->type_name("TOPIC[:PARTITIONS]");
  command->footer(
      "Examples:\n"
      "  moldau group delete billing\n"
      "  moldau group delete billing --topic orders");
}

}  // namespace moldau::cmd
