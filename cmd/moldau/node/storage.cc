// moldau storage format|info|random-uuid, and moldau format: what kafka-storage does.
#include <array>
#include <charconv>
#include <iostream>
#include <memory>

#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/run_on_loop.h"
#include "cmd/moldau/node/accept_loss.h"
#include "cmd/moldau/node/node_options.h"
#include "config/providers.h"
#include "node/format_node.h"
#include "quorum/named_nodes.h"
#include "security/scram.h"
#include "storage/format.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;

struct FormatOptions {
  NodeOptions node;
  broker::FormatRequest request;
  std::vector<std::string> features;  // "name=level"
  std::vector<std::string> users;     // as --add-scram takes them
  bool json = false;
};

struct InfoOptions {
  NodeOptions node;
  bool json = false;
};

json::array names(const std::vector<std::string>& texts) {
  json::array list;
  for (const std::string& text : texts) list.emplace_back(text);
  return list;
}

rt::Task<int> format_task(rt::Loop& loop, const config::BrokerConfig& config,
                          const FormatOptions& options) {
  broker::FormatRequest request = options.request;
  for (const std::string& text : options.users) {
    if (config::has_reference(text)) {
      print_error(
          "--add-scram has a ${...} reference, which is not resolved here: give the password "
          "itself, or put the user into moldau.format.users, where references are resolved");
      co_return kExitUsage;
    }
    std::array<std::byte, security::kScramRandomBytes> salt{};
    loop.fill_random(salt);
    auto user = security::parse_add_scram(text, base::as_text(salt));
    if (!user) {
      print_error(user.error());
      co_return kExitUsage;
    }
    request.users.push_back(std::move(*user));
  }
  // A lone combined node needs no flag: there is only one thing it can become.
  if (config.quorum.voters.empty() && config.combined() && !request.no_initial_controllers &&
      !request.initial_controllers && !request.standalone && !request.new_metadata_log) {
    request.standalone = (co_await broker::other_named_nodes(&loop, &config)).empty();
  }
  const auto outcome = co_await broker::format_node(loop, config, std::move(request));
  if (!outcome) {
    print_error(outcome.error());
    co_return kExitFailed;
  }
  if (options.json) {
    print_json(json::object{{"cluster_id", outcome->cluster_id},
                            {"formatted", names(outcome->formatted)},
                            {"untouched", names(outcome->untouched)}});
    co_return kExitDone;
  }
  for (const std::string& directory : outcome->untouched) {
    std::cout << directory << " is formatted already and was left as it is.\n";
  }
  for (const std::string& directory : outcome->formatted) {
    std::cout << "Formatted " << directory << " for cluster " << outcome->cluster_id << ".\n";
  }
  if (options.request.new_metadata_log) {
    std::cout << "Began an empty metadata log in " << config.metadata_log.dir << ".\n";
  }
  co_return kExitDone;
}

int format(FormatOptions options) {
  const auto loaded = options.node.load();
  if (!loaded) return loaded.error();
  for (const std::string& feature : options.features) {
    const std::size_t equals = std::min(feature.find('='), feature.size());
    const char* end = feature.data() + feature.size();
    std::int16_t level = -1;
    const bool read = equals < feature.size() &&
                      std::from_chars(feature.data() + equals + 1, end, level).ptr == end;
    if (!read || level < 0 ||
        !options.request.features.emplace(feature.substr(0, equals), level).second) {
      print_error("--feature " + feature +
                  ": write it as name=level, once for each feature, for example kraft.version=1");
      return kExitUsage;
    }
  }
  return run_on_loop(&format_task, loaded->config, options);
}

// What meta.properties says of one directory, by key.
json::object describe(const std::string& directory,
                      const std::optional<storage::MetaProperties>& meta) {
  json::object entry{{"directory", directory}, {"formatted", meta.has_value()}};
  if (!meta) return entry;
  if (meta->cluster_id) entry["cluster_id"] = *meta->cluster_id;
  if (meta->node_id) entry["node_id"] = meta->node_id->value();
  if (meta->directory_id) entry["directory_id"] = meta->directory_id->to_string();
  entry["version"] = meta->version;
  return entry;
}

std::vector<std::string> info_row(const std::string& directory,
                                  const std::optional<storage::MetaProperties>& meta) {
  if (!meta) return {directory, "(not formatted)", "", "", ""};
  return {directory, meta->cluster_id.value_or("(none)"),
          meta->node_id ? std::to_string(meta->node_id->value()) : "(none)",
          meta->directory_id ? meta->directory_id->to_string() : "(none)",
          std::to_string(meta->version)};
}

rt::Task<int> info_task(rt::Loop& loop, const config::BrokerConfig& config,
                        const InfoOptions& options) {
  bool all = true;
  json::array document;
  Table table({"DIRECTORY", "CLUSTER.ID", ">NODE.ID", "DIRECTORY.ID", ">VERSION"});
  for (const std::string& directory : broker::data_directories(config)) {
    const auto meta = co_await storage::read_meta_properties(loop.disk(), directory);
    if (!meta) {
      print_error(meta.error().message);
      co_return kExitFailed;
    }
    all = all && meta->has_value();
    document.push_back(describe(directory, *meta));
    table.add(info_row(directory, *meta));
  }
  if (options.json) {
    print_json(document);
  } else {
    table.print();
  }
  co_return all ? kExitDone : kExitFailed;
}

int info(const InfoOptions& options) {
  const auto loaded = options.node.load();
  if (!loaded) return loaded.error();
  return run_on_loop(&info_task, loaded->config, options);
}

rt::Task<int> uuid_task(rt::Loop& loop, bool as_json) {
  const std::string id = broker::random_cluster_id(loop);
  if (as_json) {
    print_json(json::object{{"uuid", id}});
  } else {
    std::cout << id << "\n";
  }
  co_return kExitDone;
}

void add_format(CLI::App& parent, Action& action) {
  auto options = std::make_shared<FormatOptions>();
  CLI::App* command = parent.add_subcommand("format", "Prepare a node's data directories");
  options->node.add_to(*command);
  command
      ->add_option("--cluster-id,-t", options->request.cluster_id,
                   "The cluster's id (see storage random-uuid)")
      ->envname("CLUSTER_ID")
      ->required();
  command->add_flag("--ignore-formatted,-g", options->request.ignore_formatted,
                    "Leave directories alone that are formatted");
  command->add_flag("--new-metadata-log", options->request.new_metadata_log,
                    "The node has lost its metadata log, and keeps its other directories");
  command->add_flag("--standalone,-s", options->request.standalone,
                    "This node is the first and only controller");
  command
      ->add_option("--initial-controllers,-I", options->request.initial_controllers,
                   "The first voters of a new quorum, the same on each of them")
      ->type_name("ID@HOST:PORT:DIRECTORY-ID,...");
  command->add_flag("--no-initial-controllers,-N", options->request.no_initial_controllers,
                    "This node joins a quorum that exists");
  command->add_option("--release-version,-r", options->request.release_version,
                      "Feature levels of that Kafka release, for example 4.0 (default: 4.4)");
  command->add_option("--feature,-f", options->features, "The level that a feature starts with")
      ->allow_extra_args(false)
      ->type_name("NAME=LEVEL");
  command
      ->add_option("--add-scram,-S", options->users,
                   "A user that a new cluster starts with; give it on each controller")
      ->allow_extra_args(false)
      ->type_name("SCRAM-SHA-512=[name=NAME,password=PASSWORD]");
  command->add_flag("--json", options->json, "One JSON document");
  command->footer(
      "Example:\n"
      "  moldau storage format -t $(moldau storage random-uuid) -c server.properties --standalone");
  command->callback([options, &action] { action = [options] { return format(*options); }; });
}

}  // namespace

void add_storage(CLI::App& app, Action& action) {
  CLI::App* storage = app.add_subcommand("storage", "Prepare and look at data directories");
  storage->require_subcommand(1);
  storage->footer(
      "Examples:\n"
      "  moldau storage format -t $(moldau storage random-uuid) -c server.properties\n"
      "  moldau storage info -c server.properties --json");
  add_format(*storage, action);
  add_format(app, action);
  add_accept_loss(*storage, action);

  auto options = std::make_shared<InfoOptions>();
  CLI::App* info_command = storage->add_subcommand(
      "info", "Show the cluster and node ids of data directories (meta.properties)");
  options->node.add_to(*info_command);
  info_command->add_flag("--json", options->json, "One JSON document");
  info_command->footer(
      "Exits with 1 when a directory is not formatted.\n\n"
      "Example:\n  moldau storage info --data-dir /var/lib/moldau");
  info_command->callback([options, &action] { action = [options] { return info(*options); }; });

  CLI::App* uuid = storage->add_subcommand("random-uuid", "Print a fresh cluster id");
  auto uuid_json = std::make_shared<bool>(false);
  uuid->add_flag("--json", *uuid_json, "One JSON document");
  uuid->footer("Example:\n  moldau storage random-uuid");
  uuid->callback([uuid_json, &action] {
    action = [uuid_json] { return run_on_loop(&uuid_task, *uuid_json); };
  });
}

}  // namespace moldau::cmd
