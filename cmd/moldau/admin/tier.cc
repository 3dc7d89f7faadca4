// The commands of moldau tier. A broker does the work; this file shows its result.
#include <algorithm>
#include <chrono>
#include <iostream>
#include <map>
#include <memory>
#include <tuple>

#include <fmt/core.h>

#include "base/text.h"
#include "client/tier_admin.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"

namespace moldau::cmd {
namespace {

using TierResult = wire::ManageTierResponse;
using wire::TierCommand;

constexpr base::Duration kTierProgressInterval = std::chrono::seconds(2);

struct TierOptions {
  ClientOptions client;
  TierCommand command = TierCommand::kStatus;
  std::vector<std::string> topics;
  bool partitions = false;
  bool read_all = false;
  std::string from;
  std::int32_t life = -1;
  bool take_over = false;
  bool force = false;
  bool latest = false;
  bool accept_loss = false;
  bool execute = false;
  std::int32_t partition = 0;
  std::int64_t offset = 0;
};

std::string tier_bytes(std::int64_t bytes) { return human_bytes(static_cast<double>(bytes)); }
std::string tier_offset(base::Offset offset) {
  return offset < base::Offset(0) ? "?" : std::to_string(offset.value());
}
std::string tier_age(base::Milliseconds64 age) {
  return human_duration(std::min<base::Milliseconds64>(age, std::chrono::years(100)));
}

std::int64_t tier_count(const TierResult& result, std::string_view name) {
  const auto at = std::ranges::find(result.counts, name, &TierResult::Count::name);
  return at == result.counts.end() ? 0 : at->value;
}

// A restore that refuses before its first change has counted only the losses.
bool is_refused(const TierResult& result) {
  return result.counts.size() == 1 && tier_count(result, "losses") > 0;
}

boost::json::object tier_document(const TierResult& result) {
  boost::json::array backups;
  for (const auto& backup : result.backups) {
    backups.push_back(boost::json::object{{"cluster_id", backup.cluster_id},
                                          {"life", backup.life},
                                          {"time", iso_time(backup.time)},
                                          {"offsets_time", iso_time(backup.offsets_time)},
                                          {"age_ms", backup.age_ms.count()},
                                          {"cut_age_ms", backup.cut_age_ms.count()},
                                          {"topics", backup.topics},
                                          {"tiered_topics", backup.tiered_topics},
                                          {"groups", backup.groups},
                                          {"this_cluster", backup.own}});
  }
  boost::json::array partitions;
  for (const auto& partition : result.partitions) {
    partitions.push_back(boost::json::object{{"topic", partition.topic.value()},
                                             {"partition", partition.partition_index.value()},
                                             {"earliest", partition.start_offset.value()},
                                             {"copied", partition.copied_offset.value()},
                                             {"end", partition.end_offset.value()},
                                             {"stored_bytes", partition.stored_bytes},
                                             {"bytes_behind", partition.bytes_behind},
                                             {"ms_behind", partition.ms_behind.count()},
                                             {"aborted_transactions", partition.aborted}});
  }
  boost::json::object counts;
  for (const auto& count : result.counts) counts[count.name] = count.value;
  boost::json::array findings;
  for (const auto& finding : result.findings) {
    findings.push_back(boost::json::object{{"kind", finding.kind},
                                           {"subject", finding.subject},
                                           {"text", finding.text},
                                           {"safe", !finding.unsafe}});
  }
  return {{"safe", client::is_safe(result)}, {"store", result.store},
          {"cluster_id", result.cluster_id}, {"sync_ms", result.sync_ms.count()},
          {"backups", std::move(backups)},   {"partitions", std::move(partitions)},
          {"counts", std::move(counts)},     {"findings", std::move(findings)}};
}

void print_tier_clusters(const TierResult& result) {
  if (result.backups.empty()) {
    std::cout << "The store " << escaped(result.store) << " has no backup of any cluster.\n";
    return;
  }
  std::cout << "The store " << escaped(result.store) << " has these clusters:\n";
  Table table({"CLUSTER-ID", ">LIFE", "LAST-BACKUP", ">AGE", ">TOPICS", ">TIERED", ">GROUPS",
               ">CUT-AGE", ""});
  for (const auto& backup : result.backups) {
    table.add({backup.cluster_id, std::to_string(backup.life), iso_time(backup.time),
               tier_age(backup.age_ms), std::to_string(backup.topics),
               std::to_string(backup.tiered_topics), std::to_string(backup.groups),
               backup.cut_age_ms.count() < 0 ? "-" : tier_age(backup.cut_age_ms),
               backup.own ? "this cluster" : ""});
  }
  table.print();
}

void print_tier_topics(const TierResult& result) {
  struct Sum {
    std::size_t partitions = 0;
    std::size_t unknown = 0;
    std::int64_t stored = 0;
    std::int64_t behind = 0;
    base::Milliseconds64 age{0};
  };
  std::map<base::TopicName, Sum> sums;
  for (const auto& partition : result.partitions) {
    Sum& sum = sums[partition.topic];
    ++sum.partitions;
    if (partition.end_offset < base::Offset(0)) ++sum.unknown;
    sum.stored += partition.stored_bytes;
    sum.behind += partition.bytes_behind;
    sum.age = std::max(sum.age, partition.ms_behind);
  }
  Table table({"TOPIC", ">PARTITIONS", ">IN-STORE", ">NOT-COPIED", ">BEHIND"});
  for (const auto& [topic, sum] : sums) {
    const bool known = sum.unknown == 0;
    table.add({topic.value(), std::to_string(sum.partitions), known ? tier_bytes(sum.stored) : "?",
               known ? tier_bytes(sum.behind) : "?",
               !known ? "?" : (sum.age.count() == 0 ? "-" : tier_age(sum.age))});
  }
  table.print();
}

void print_tier_partitions(const TierResult& result) {
  std::vector<TierResult::Partition> partitions = result.partitions;
  std::ranges::sort(partitions, {},
                    [](const auto& one) { return std::tie(one.topic, one.partition_index); });
  Table table({"TOPIC", ">PARTITION", ">EARLIEST", ">COPIED", ">END", ">IN-STORE", ">NOT-COPIED"});
  for (const auto& one : partitions) {
    table.add({one.topic.value(), std::to_string(one.partition_index.value()),
               tier_offset(one.start_offset), tier_offset(one.copied_offset),
               tier_offset(one.end_offset), tier_bytes(one.stored_bytes),
               tier_bytes(one.bytes_behind)});
  }
  table.print();
}

void print_tier_cut(const TierResult::Backup& backup) {
  if (backup.cut_age_ms.count() < 0) return;
  std::cout << "Its transactions end at a cut from " << tier_age(backup.cut_age_ms) << " ago.\n";
}

void print_tier_status(const TierResult& result, const TierOptions& options) {
  std::cout << "Cluster " << escaped(result.cluster_id) << ", store " << escaped(result.store)
            << "\n";
  if (!result.partitions.empty()) {
    options.partitions ? print_tier_partitions(result) : print_tier_topics(result);
  }
  for (const auto& backup : result.backups) {
    std::cout << "The backup of the metadata and of " << base::counted(backup.groups, "group")
              << " is from " << iso_time(backup.time) << ", " << tier_age(backup.age_ms)
              << " ago.\n";
    print_tier_cut(backup);
  }
}

void print_tier_restore(const TierResult& result, const TierOptions& options) {
  for (const auto& backup : result.backups) {
    std::cout << "The backup of cluster " << escaped(backup.cluster_id) << " is from "
              << iso_time(backup.time) << ".\n";
    print_tier_cut(backup);
  }
  if (is_refused(result)) return;
  Table table({"TOPIC", ">PARTITION", ">EARLIEST", ">END", ">BYTES"});
  for (const auto& one : result.partitions) {
    table.add({one.topic.value(), std::to_string(one.partition_index.value()),
               tier_offset(one.start_offset), tier_offset(one.end_offset),
               tier_bytes(one.stored_bytes)});
  }
  if (!result.partitions.empty()) table.print();
  const auto count = [&result](std::string_view name, std::string_view one) {
    return base::counted(tier_count(result, name), one);
  };
  std::cout << fmt::format("Restored {} and the offsets of {}", count("topics", "topic"),
                           count("groups", "group"));
  if (options.topics.empty()) {
    std::cout << fmt::format(", {}, {}, {}, {} and {}", count("settings", "setting"),
                             count("users", "user"), count("acls", "ACL"), count("quotas", "quota"),
                             count("links", "link"));
  } else if (tier_count(result, "acls") > 0) {
    std::cout << ", and " << count("acls", "ACL");
  }
  std::cout << ".\n";
}

void print_tier_findings(const TierResult& result, bool unsafe) {
  for (const TierResult::Finding& finding : result.findings) {
    if (finding.unsafe != unsafe) continue;
    std::string kind = escaped(finding.kind);
    std::ranges::replace(kind, '-', ' ');
    std::cout << (finding.unsafe ? coloured("PROBLEM", Colour::kRed) + " " + kind : kind) << ": "
              << escaped(finding.subject) << ": " << escaped(finding.text) << "\n";
  }
}

std::string_view tier_verdict(const TierResult& result, const TierOptions& options) {
  const bool safe = client::is_safe(result);
  switch (options.command) {
    case TierCommand::kRemove:
      if (tier_count(result, "objects") == 0) return "Nothing was removed.";
      if (!options.execute) return "Nothing was removed. Add --execute to do it.";
      return safe ? "The objects are removed." : "Some topics stay. The other objects are removed.";
    case TierCommand::kGiveUp:
      if (!safe) return "The command has failed.";
      return options.execute ? "Done." : "Nothing was given up. Add --execute to do it.";
    case TierCommand::kStatus:
      return safe ? "The store keeps up with the tiered topics." : "Not all is safe in the store.";
    case TierCommand::kCheck:
      return safe ? "No object was found missing or damaged." : "Not all is safe in the store.";
    case TierCommand::kSync:
      return safe ? "The store has all that tiered topics had committed when the sync began."
                  : "The sync is not complete.";
    default:
      if (is_refused(result)) {
        return "Nothing was restored. Remove the causes, or add --accept-loss to restore with "
               "these losses.";
      }
      if (!options.accept_loss && tier_count(result, "losses") > 0) {
        return "The restore has these losses. Run it again with --accept-loss to accept them.";
      }
      return safe ? "" : "The restore is not complete. Remove the causes, and run it again.";
  }
}

void print_tier(const TierResult& result, const TierOptions& options) {
  // A restore that has found no cluster to restore counts nothing.
  const bool lists = options.command == TierCommand::kRestore && result.counts.empty();
  if (lists) {
    print_tier_clusters(result);
  } else if (options.command == TierCommand::kRestore) {
    print_tier_restore(result, options);
  } else if (options.command == TierCommand::kCheck) {
    std::cout << fmt::format("Checked {} with {} and {}; read {}.\n",
                             base::counted(tier_count(result, "partitions"), "partition"),
                             base::counted(tier_count(result, "segments"), "segment"),
                             tier_bytes(tier_count(result, "bytes")),
                             tier_bytes(tier_count(result, "read_bytes")));
  } else {
    print_tier_status(result, options);
  }
  print_tier_findings(result, false);
  print_tier_findings(result, true);
  const std::string_view verdict =
      lists ? "Nothing was restored. Name a cluster with --from." : tier_verdict(result, options);
  if (!verdict.empty()) std::cout << verdict << "\n";
}

void print_tier_progress(const TierResult& job) {
  std::string text = escaped(job.phase);
  const std::int64_t done = std::min(job.steps_done, job.steps_total);
  if (job.steps_total > 0) {
    text += job.phase.ends_with("bytes")
                ? fmt::format(": {} of {}", tier_bytes(done), tier_bytes(job.steps_total))
                : fmt::format(": {} of {}", done, job.steps_total);
  }
  std::cerr << text << "\n";
}

rt::Task<int> run_tier(client::Cluster* cluster, const TierOptions* options,
                       rt::StopToken interrupted) {
  const bool lists = options->command == TierCommand::kRestore && options->from.empty();
  wire::ManageTierRequest request = client::tier_request(
      lists ? TierCommand::kListClusters : options->command, cluster->options().call_timeout);
  for (const std::string& topic : options->topics) {
    if (!lists) request.topics.emplace_back(topic);
  }
  request.read_all = options->read_all;
  request.from = options->from;
  request.life = options->life;
  request.take_over = options->take_over;
  request.force = options->force;
  request.latest = options->latest;
  request.accept_loss = options->accept_loss;
  request.execute = options->execute;
  request.partition = base::PartitionIndex(options->partition);
  request.offset = base::Offset(options->offset);
  rt::Loop* loop = &cluster->loop();
  const auto progress = [loop, told = loop->now()](const TierResult& job) mutable {
    if (loop->now() < told + kTierProgressInterval) return;
    told = loop->now();
    print_tier_progress(job);
  };
  const auto result = co_await client::run_tier_job(cluster, std::move(request),
                                                    {.progress = progress, .token = interrupted});
  if (!result && interrupted.stop_requested()) {
    print_error("stopped before the end; the command can be run again");
    co_return kExitFailed;
  }
  if (!result) co_return failed(result.error());
  if (options->client.json) {
    print_json(tier_document(*result));
  } else {
    print_tier(*result, *options);
  }
  co_return client::is_safe(*result) && !lists ? kExitDone : kExitFailed;
}

CLI::App* add_tier_command(CLI::App& tier, const char* name, const char* help,
                           const std::shared_ptr<TierOptions>& options, Action& action) {
  return add_client_command(tier, name, help, options, &run_tier, action);
}

std::shared_ptr<TierOptions> tier_options(TierCommand command) {
  auto options = std::make_shared<TierOptions>();
  options->command = command;
  return options;
}

void add_tier_restore(CLI::App& tier, Action& action) {
  const auto options = tier_options(TierCommand::kRestore);
  CLI::App* command = add_tier_command(
      tier, "restore", "Bring another cluster back from the store, into this one", options, action);
  CLI::Option* from =
      command->add_option("--from", options->from, "The other cluster; without it they are listed")
          ->type_name("CLUSTER-ID");
  CLI::Option* take_over =
      command
          ->add_flag("--take-over", options->take_over,
                     "Copy nothing: the objects become this cluster's, unless the other still runs")
          ->needs(from);
  command
      ->add_flag("--force", options->force,
                 "Do not ask whether the other runs; if it does, it stops uploading for good")
      ->needs(take_over);
  command
      ->add_flag("--latest", options->latest,
                 "End at no cut: keep every record, although transactions can be torn")
      ->needs(from);
  command
      ->add_flag("--accept-loss", options->accept_loss,
                 "Restore although there are the losses that a refusal has named")
      ->needs(from);
  command->add_option("--life", options->life, "Which one, if several clusters have had that id")
      ->check(CLI::Range(1, INT32_MAX))
      ->default_str("")
      ->needs(from);
  command
      ->add_option("--topic", options->topics,
                   "Only this topic, its ACLs and its groups' offsets; may be repeated")
      ->type_name("NAME");
  command->footer(
      "It changes nothing that this cluster already has, and can be run again after a failure.\n"
      "Exits with 1 when something that the store has was not restored. It refuses when a group\n"
      "would skip records or lose its state, transactions would tear, or uploads had stopped.\n\n"
      "Examples:\n"
      "  moldau tier restore\n"
      "  moldau tier restore --from MkU3OEVBNTcwNTJENDM2Qg --take-over");
}

void add_tier_deletions(CLI::App& tier, Action& action) {
  const auto remove = tier_options(TierCommand::kRemove);
  CLI::App* command = add_tier_command(
      tier, "remove", "Delete a former cluster's objects from the store", remove, action);
  command->add_option("cluster", remove->from, "Its id, or the name of its rescue folder")
      ->required();
  command->add_option("--topic", remove->topics, "Only this topic, by name or id; may be repeated")
      ->type_name("NAME");
  command->add_flag("--execute", remove->execute, "Delete them; without it they are only shown");
  command->footer(
      "It leaves this cluster's topics alone. Exits with 1 when it keeps a topic that is "
      "protected\n"
      "or taken over. Exits with 1, and deletes nothing, after a write there within 24 hours.\n\n"
      "Example:\n  moldau tier remove MkU3OEVBNTcwNTJENDM2Qg");

  const auto lost = tier_options(TierCommand::kGiveUp);
  command = add_tier_command(tier, "give-up", "Let readers skip offsets that the store has lost",
                             lost, action);
  command->add_option("topic", lost->topics, "The topic")->required();
  command->add_option("--partition", lost->partition, "Its partition")->required()->default_str("");
  command->add_option("--offset", lost->offset, "An offset that `tier check` names as lost")
      ->required()
      ->default_str("");
  command->add_flag("--execute", lost->execute, "Give them up; without it they are only shown");
  command->footer(
      "Exits with 1, and changes nothing, when a replica may still have the records.\n\n"
      "Example:\n  moldau tier give-up orders --partition 0 --offset 12000");
}

}  // namespace

void add_tier(CLI::App& app, Action& action) {
  CLI::App* tier =
      app.add_subcommand("tier", "See what is safe in object storage, and restore a cluster");
  tier->require_subcommand(1);
  tier->footer(
      "Examples:\n"
      "  moldau config set topic orders remote.storage.enable=true\n"
      "  moldau tier sync\n"
      "  moldau tier status");

  const auto status = tier_options(TierCommand::kStatus);
  CLI::App* command = add_tier_command(
      *tier, "status", "Show what is not yet copied, and the age of the backup", status, action);
  command->add_option("topics", status->topics, "Only these topics");
  command->add_flag("--partitions", status->partitions, "One line for each partition");
  command->footer(
      "Exits with 1 when copying fails or is late, and when the backup is missing or old.\n\n"
      "Example:\n  moldau tier status orders --partitions");

  const auto check = tier_options(TierCommand::kCheck);
  command = add_tier_command(*tier, "check", "Look for missing, damaged and orphaned objects",
                             check, action);
  command->add_option("topics", check->topics, "Only these topics");
  command->add_flag("--read-all", check->read_all, "Read all records, not only the first GiB");
  command->footer(
      "Exits with 1 when an object is missing or damaged, or could not be checked.\n\n"
      "Example:\n  moldau tier check orders --read-all");

  const auto sync = tier_options(TierCommand::kSync);
  command = add_tier_command(*tier, "sync",
                             "Wait until records, metadata and groups' offsets are in the store",
                             sync, action);
  command->add_flag(
      "--take-over", sync->take_over,
      "Own the store again after a move or a rebuilt quorum; refused if the store is ahead");
  command->footer(
      "Exits with 1, and names what is behind, when nothing has moved for --timeout seconds.\n\n"
      "Example:\n  moldau tier sync --timeout 60");

  add_tier_restore(*tier, action);
  add_tier_deletions(*tier, action);
}

}  // namespace moldau::cmd
