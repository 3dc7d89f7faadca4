// moldau topic fork: a new topic with what another one had at some time.
#include "cmd/moldau/admin/topic_fork.h"

#include <iostream>
#include <memory>

#include "base/text.h"
#include "client/topic_fork.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/common/time_text.h"
#include "cmd/moldau/common/topic_lookup.h"
#include "cmd/moldau/common/unseen.h"
#include "survey/units.h"

namespace moldau::cmd {
namespace {

constexpr base::Duration kForkProgressInterval = std::chrono::seconds(2);

struct ForkCommand {
  ClientOptions client;
  std::string source;
  std::string name;
  std::optional<std::string> at;
  std::vector<std::string> configs;
  bool groups = false;
  bool force = false;
  bool dry_run = false;
};

std::expected<client::ForkOptions, std::string> fork_options_of(const ForkCommand& command,
                                                                base::Timestamp now) {
  client::ForkOptions options{.source = base::TopicName(command.source),
                              .name = base::TopicName(command.name),
                              .force = command.force,
                              .groups = command.groups,
                              .dry_run = command.dry_run};
  // A producer's clock may be ahead of this one.
  if (command.at && command.at != "now") options.at = TRY(parse_instant("--at", *command.at, now));
  for (const std::string& pair : command.configs) {
    const std::size_t equals = pair.find('=');
    if (equals == std::string::npos || equals == 0) {
      return std::unexpected("--config " + pair + ": write it as key=value");
    }
    const std::string key = pair.substr(0, equals);
    options.configs.emplace_back(key, survey::plain_value(key, pair.substr(equals + 1)));
  }
  return options;
}

std::string fork_note(const client::ForkedPartition& partition) {
  std::string note;
  const auto add = [&note](const std::string& text) { base::append_listed(note, text, "; "); };
  if (partition.compacted) add("compaction has passed that time");
  if (partition.start > base::Offset(0) && partition.start == partition.end) {
    add("the records of that time were deleted");
  }
  if (partition.aborted > 0) add("open transactions aborted: " + std::to_string(partition.aborted));
  for (const base::BrokerId broker : partition.lacking) {
    add("broker " + std::to_string(broker.value()) + " has yet to copy it");
  }
  return note;
}

void print_fork_json(const ForkCommand& command, const client::ForkResult& result) {
  boost::json::array partitions;
  for (const client::ForkedPartition& partition : result.partitions) {
    boost::json::array lacking;
    for (const base::BrokerId broker : partition.lacking) lacking.emplace_back(broker.value());
    partitions.push_back(boost::json::object{{"partition", partitions.size()},
                                             {"earliest", partition.start.value()},
                                             {"end", partition.end.value()},
                                             {"aborted_transactions", partition.aborted},
                                             {"compacted", partition.compacted},
                                             {"copying_replicas", std::move(lacking)}});
  }
  boost::json::array groups;
  for (const auto& group : result.groups.value_or(std::vector<client::ForkedGroup>())) {
    groups.push_back(
        boost::json::object{{"group", group.id.value()}, {"ok", group.result.has_value()}});
  }
  print_json(boost::json::object{{"source", command.source},
                                 {"topic", command.name},
                                 {"done", !command.dry_run},
                                 {"at_cut", !result.lacks_cut},
                                 {"shared_bytes", result.bytes.shared},
                                 {"copied_bytes", result.bytes.copied},
                                 {"partitions", std::move(partitions)},
                                 {"groups", std::move(groups)}});
}

void print_fork(const ForkCommand& command, const client::ForkResult& result) {
  Table table({">PARTITION", ">EARLIEST", ">END", "NOTE"});
  for (std::size_t i = 0; i < result.partitions.size(); ++i) {
    const client::ForkedPartition& partition = result.partitions[i];
    table.add({std::to_string(i), std::to_string(partition.start.value()),
               std::to_string(partition.end.value()), fork_note(partition)});
  }
  table.print();
  if (command.dry_run) {
    std::cout << "Nothing was made. Leave out --dry-run to do it.\n";
    return;
  }
  std::cout << "forked topic " << command.source << " to " << command.name << ": "
            << human_bytes(static_cast<double>(result.bytes.shared)) << " shared, "
            << human_bytes(static_cast<double>(result.bytes.copied)) << " copied\n";
  for (const auto& group : result.groups.value_or(std::vector<client::ForkedGroup>())) {
    if (group.result)
      std::cout << "copied the offsets of group " << escaped(group.id.view()) << "\n";
  }
}

// False when some group's offsets are missing.
bool tell_uncopied_groups(const ForkCommand& command, const client::ForkResult& result) {
  if (!result.groups) {
    print_error("the fork is made, but no offsets were copied: " + result.groups.error().message);
    return false;
  }
  bool all = true;
  for (const client::ForkedGroup& group : *result.groups) {
    if (group.result) continue;
    all = false;
    print_error("the fork is made, but without the offsets of " + group.id.value() + ": " +
                group.result.error().message + "; set them with: moldau group reset " +
                group.id.value() + " --topic " + command.name + " --to PLACE --execute");
  }
  return all;
}

rt::Task<int> run_fork(client::Cluster* cluster, const ForkCommand* command,
                       rt::StopToken interrupted) {
  rt::Loop* loop = &cluster->loop();
  auto options = fork_options_of(*command, loop->wall_now());
  if (!options) {
    print_error(options.error());
    co_return kExitUsage;
  }
  options->token = interrupted;
  options->progress = [loop, told = loop->now()](const client::ForkBytes& bytes) mutable {
    if (loop->now() < told + kForkProgressInterval) return;
    told = loop->now();
    print_error(
        "copied " + human_bytes(static_cast<double>(bytes.copied)) + " of at most " +
        human_bytes(static_cast<double>(bytes.total - std::min(bytes.total, bytes.shared))));
  };
  const base::TopicName source = options->source;
  auto result = co_await client::fork_topic(cluster, std::move(*options));
  if (!result && result.error().code == wire::ErrorCode::kOffsetOutOfRange && !command->force) {
    result.error().message += "; choose a later time, or take what is left with --force";
  }
  if (!result) {
    print_error((co_await with_similar_topic(cluster, source, result.error())).message);
    co_return result.error().kind == client::ClientErrorKind::kUsage ? kExitUsage : kExitFailed;
  }
  command->client.json ? print_fork_json(*command, *result) : print_fork(*command, *result);
  if (result->lacks_cut) print_error(std::string(client::kForkLacksCut));
  bool whole = tell_uncopied_groups(*command, *result);
  if (command->groups && !command->dry_run && result->groups) {
    const auto listed = co_await check_all_groups_listed(cluster);
    if (!listed) print_error("the fork is made, but " + listed.error().message);
    whole = whole && listed;
  }
  co_return whole ? kExitDone : kExitFailed;
}

}  // namespace

void add_topic_fork(CLI::App& topic, Action& action) {
  auto options = std::make_shared<ForkCommand>();
  CLI::App* command = topic.add_subcommand(
      "fork", "Create a topic from the records that another topic had at a given time");
  options->client.add_to(*command);
  command->add_option("source", options->source, "The topic to fork")->required();
  command->add_option("new", options->name, "Name of the new topic")->required();
  command->add_option(
      "--at", options->at,
      "Omit records after this time: an ISO time, one like -1h, or @MILLISECONDS (default: now)");
  command->add_flag("--groups", options->groups,
                    "Give stopped consumer groups their offsets of the source in the new topic");
  command->add_option("--config,-c", options->configs, "Settings that override those of the source")
      ->allow_extra_args(false)
      ->type_name("KEY=VALUE");
  command->add_flag("--force", options->force,
                    "Fork even if compaction has removed values of that time");
  command->add_flag("--dry-run", options->dry_run, "Only show where each partition would end");
  command->footer(
      "Examples:\n"
      "  moldau topic fork orders orders-before --at 2026-01-31T12:00:00Z --groups\n"
      "  moldau topic fork orders orders-test --config retention.ms=1d");
  command->callback([options, &action] {
    action = [options] { return with_cluster(options->client, options.get(), &run_fork); };
  });
}

}  // namespace moldau::cmd
