#include "node/format_node.h"

#include <algorithm>
#include <array>
#include <memory>

#include "base/result.h"
#include "base/text.h"
#include "config/mistakes.h"
#include "controller/bootstrap.h"
#include "node/first_request.h"
#include "node/locate_metadata_log.h"
#include "quorum/named_nodes.h"
#include "raft/snapshot.h"
#include "rt/random.h"
#include "security/scram.h"
#include "storage/data_directory.h"
#include "storage/format.h"
#include "storage/metadata_checkpoint.h"
#include "storage/snapshot_files.h"

namespace moldau::broker {
namespace {

std::optional<std::string> quorum_problem(const config::BrokerConfig& config,
                                          const FormatRequest& request, bool is_new_node) {
  const bool fixed = !config.quorum.voters.empty();
  const int flags = static_cast<int>(request.standalone) +
                    static_cast<int>(request.no_initial_controllers) +
                    static_cast<int>(request.initial_controllers.has_value());
  if (flags > 1) {
    return "--standalone, --initial-controllers and --no-initial-controllers exclude each other";
  }
  if (fixed && flags > 0) {
    return "controller.quorum.voters names a fixed quorum: format without --standalone, "
           "--initial-controllers and --no-initial-controllers, or remove that key";
  }
  if (request.standalone && !config.is_controller) {
    return "--standalone makes this node the first controller, but process.roles has no controller";
  }
  if (!fixed && flags == 0 && config.is_controller && is_new_node) {
    return "controller.quorum.voters is not set: say --standalone for a quorum of this one node, "
           "--initial-controllers for a new quorum of several, or --no-initial-controllers for a "
           "node that joins one";
  }
  const auto level = request.features.find(std::string(metadata::kKraftVersionFeature));
  if (level != request.features.end() && (level->second == 0) != fixed) {
    return "--feature kraft.version=" + std::to_string(level->second) +
           " contradicts the settings: it is 0 with controller.quorum.voters, and 1 without";
  }
  return std::nullopt;
}

// Empty when the node learns the voters from its settings or from the leader.
std::expected<raft::VoterSet, std::string> initial_voters(const config::BrokerConfig& config,
                                                          const FormatRequest& request) {
  raft::VoterSet voters;
  if (!request.initial_controllers) return voters;
  if (const auto problem = raft::parse_initial_voters(
          *request.initial_controllers, config.network.controller_listener_names.front(), voters)) {
    return std::unexpected("--initial-controllers: " + *problem);
  }
  const std::string self = "node " + std::to_string(config.node_id.value());
  const bool listed = voters.find(config.node_id) != nullptr;
  if (listed && !config.is_controller) {
    return std::unexpected("--initial-controllers names this " + self +
                           ", but its process.roles has no controller");
  }
  if (!listed && config.is_controller) {
    return std::unexpected("--initial-controllers does not name this " + self +
                           ": add it, or format with --no-initial-controllers");
  }
  return voters;
}

raft::VoterNode own_voter(const config::BrokerConfig& config, base::DirectoryId directory) {
  raft::VoterNode voter;
  voter.key = {.id = config.node_id, .directory = directory};
  voter.supported = raft::kSupportedKRaftVersions;
  for (const config::Listener& listener : config.network.advertised_controller_listeners) {
    const std::string host = listener.host.empty() ? "localhost" : listener.host;
    voter.endpoints.emplace(listener.name, raft::HostPort{.host = host, .port = listener.port});
  }
  return voter;
}

std::expected<base::SharedBytes, std::string> bootstrap_bytes(const FormatRequest& request,
                                                              base::Timestamp now) {
  std::optional<std::string_view> release;
  if (request.release_version) release = *request.release_version;
  auto options = TRY(controller::bootstrap_options(release, request.features));
  if (!request.users.empty() && !options.metadata_version.scram()) {
    return std::unexpected("--add-scram needs metadata.version 3.5-IV2 or later");
  }
  options.users = request.users;
  std::vector<base::SharedBytes> values;
  for (const metadata::Record& record : controller::bootstrap_records(options)) {
    auto value = metadata::encode_record(record);
    if (!value) return std::unexpected(value.error().message);
    values.push_back(std::move(*value));
  }
  return raft::bootstrap_checkpoint(values, now);
}

// Those of the request win.
std::expected<void, std::string> add_users_of_settings(rt::Loop& loop,
                                                       const config::BrokerConfig& config,
                                                       FormatRequest& request) {
  std::string_view rest = base::trim(config.layers.get("moldau.format.users").value_or(""));
  while (!rest.empty()) {
    // A password may have a semicolon.
    const std::string_view text = rest.substr(0, std::min(rest.find("];"), rest.size()) + 1);
    rest = base::trim(rest.substr(std::min(text.size() + 1, rest.size())));
    std::array<std::byte, security::kScramRandomBytes> salt{};
    loop.fill_random(salt);
    auto user = security::parse_add_scram(text, base::as_text(salt));
    if (!user) return std::unexpected("moldau.format.users cannot be read: " + user.error());
    const bool named = std::ranges::any_of(request.users, [&user](const auto& other) {
      return other.name == user->name && other.mechanism == user->mechanism;
    });
    if (!named) request.users.push_back(std::move(*user));
  }
  return {};
}

// A data directory as it was found.
struct Found {
  std::string path;
  std::optional<storage::MetaProperties> meta;
};
using Survey = std::expected<std::vector<Found>, std::string>;

rt::Task<Survey> survey(rt::Loop& loop, const config::BrokerConfig& config) {
  std::vector<Found> found;
  for (const std::string& directory : data_directories(config)) {
    auto meta = co_await storage::read_meta_properties(loop.disk(), directory);
    if (!meta) co_return std::unexpected(meta.error().message);
    found.push_back({.path = directory, .meta = std::move(*meta)});
  }
  co_return found;
}

// Kafka's MetaPropertiesEnsemble: before anything is written.
std::optional<std::string> formatted_problem(const Found& found, const config::BrokerConfig& config,
                                             const FormatRequest& request) {
  if (!found.meta) return std::nullopt;
  if (!request.ignore_formatted && !request.new_metadata_log) {
    return "Log directory " + found.path +
           " is already formatted. Use --ignore-formatted to ignore this directory and format the "
           "others.";
  }
  const auto other = [&](std::string_view key, const std::string& is, const std::string& asked) {
    return "Log directory " + found.path + " has " + std::string(key) + " " + is + ", not " +
           asked + ": nothing was formatted; give the " + std::string(key) +
           " that it has, or take it out of log.dirs";
  };
  const auto& cluster_id = found.meta->cluster_id;
  if (cluster_id && *cluster_id != request.cluster_id) {
    return other("cluster.id", *cluster_id, request.cluster_id);
  }
  const auto& node_id = found.meta->node_id;
  if (node_id && *node_id != config.node_id) {
    return other("node.id", std::to_string(node_id->value()),
                 std::to_string(config.node_id.value()));
  }
  return std::nullopt;
}

// A mount point without its disk, or a disk that was put first, must not get a second identity.
std::optional<std::string> log_problem(std::span<const DirectorySigns> signs,
                                       const FormatRequest& request) {
  const DirectorySigns& own = signs.front();
  if (!request.new_metadata_log) return own.formatted ? std::nullopt : metadata_log_problem(signs);
  if (auto misplaced = misplaced_metadata_log(signs)) return misplaced;
  if (own.has_log) return own.path + " has a metadata log: format without --new-metadata-log";
  if (own.formatted && (request.standalone || request.initial_controllers)) {
    return own.path + " is formatted, and cannot become a first voter's directory: set " +
           "metadata.log.dir to an empty directory";
  }
  return std::nullopt;
}

using Locks = std::expected<std::vector<std::unique_ptr<rt::FileLock>>, std::string>;

// Makes the directories and keeps others out of them, as a node that runs does.
rt::Task<Locks> lock_directories(rt::Loop& loop, std::vector<std::string> directories) {
  std::vector<std::unique_ptr<rt::FileLock>> locks;
  for (const std::string& directory : directories) {
    const auto made = co_await loop.disk().make_directories(directory);
    if (!made) {
      co_return std::unexpected("cannot create " + directory + ": " + made.error().to_string());
    }
    const std::string path = directory + "/.lock";
    auto lock = co_await loop.disk().lock(path);
    if (!lock) {
      co_return std::unexpected(lock.error().code == rt::IoErrorCode::kLocked
                                    ? "data directory " + directory +
                                          " is in use: another process holds " + path
                                    : "cannot lock " + path + ": " + lock.error().to_string());
    }
    locks.push_back(std::move(*lock));
  }
  co_return locks;
}

// What may lie in a directory that no node ever used: what the system puts there, the lock, and
// what an interrupted format leaves.
bool is_leftover(std::string_view name) {
  return name == "lost+found" || name == ".lock" ||
         name.starts_with(storage::kBootstrapCheckpointName) ||
         name.starts_with(storage::kMetaPropertiesName);
}

// The first entry that says that the directory was used; nothing when it is as good as empty.
rt::Task<std::expected<std::optional<std::string>, std::string>> used_entry(rt::Loop& loop,
                                                                            std::string directory) {
  const auto entries = co_await loop.disk().list(directory);
  if (!entries) {
    co_return std::unexpected("cannot list " + directory + ": " + entries.error().to_string());
  }
  for (const auto& entry : *entries) {
    if (is_leftover(entry.name)) continue;
    if (entry.name != storage::kMetadataLogName) co_return entry.name;
    const std::string log = directory + "/" + entry.name;
    const auto files = co_await loop.disk().list(log);
    if (!files) co_return std::unexpected("cannot list " + log + ": " + files.error().to_string());
    const std::string first = storage::to_file_name({});
    for (const auto& file : *files) {
      if (!file.name.starts_with(first)) co_return entry.name + "/" + file.name;
    }
  }
  co_return std::nullopt;
}

rt::Task<std::expected<void, std::string>> check_unused(rt::Loop& loop,
                                                        const config::BrokerConfig& config) {
  for (const std::string& directory : data_directories(config)) {
    if (!co_await loop.disk().info(directory)) continue;
    const auto used = CO_TRY(co_await used_entry(loop, directory));
    if (!used) continue;
    co_return std::unexpected(
        "data directory " + directory + " has no " + std::string(storage::kMetaPropertiesName) +
        ", but it is not empty: it holds " + *used +
        "; restore that file from a backup, move what is there away, or name an empty directory "
        "in log.dirs");
  }
  co_return {};
}

rt::Task<std::expected<void, std::string>> format_one(
    rt::Loop& loop, const config::BrokerConfig& config, const FormatRequest& request,
    std::string directory, base::SharedBytes bootstrap, raft::VoterSet voters) {
  storage::FormatOptions options{.path = directory,
                                 .cluster_id = request.cluster_id,
                                 .node_id = config.node_id,
                                 .directory_id = base::DirectoryId(rt::random_uuid(loop)),
                                 .bootstrap_checkpoint = std::move(bootstrap),
                                 .metadata_checkpoint = std::nullopt};
  if (directory == config.metadata_log.dir) {
    if (request.standalone) voters.put(own_voter(config, options.directory_id));
    if (const raft::VoterNode* self = voters.find(config.node_id)) {
      options.directory_id = self->key.directory;
    }
    if (!voters.empty()) {
      options.metadata_checkpoint = raft::initial_snapshot(voters, loop.wall_now());
    }
  }
  const auto formatted = co_await storage::format_directory(loop.disk(), std::move(options));
  if (!formatted) co_return std::unexpected(formatted.error().message);
  co_return {};
}

}  // namespace

std::vector<std::string> data_directories(const config::BrokerConfig& config) {
  std::vector<std::string> directories = config.log.dirs;
  if (std::ranges::find(directories, config.metadata_log.dir) == directories.end()) {
    directories.push_back(config.metadata_log.dir);
  }
  return directories;
}

std::string random_cluster_id(rt::Loop& loop) { return rt::random_uuid(loop).to_string(); }

rt::Task<std::expected<FormatOutcome, std::string>> format_node(rt::Loop& loop,
                                                                const config::BrokerConfig& config,
                                                                FormatRequest request) {
  const std::vector<DirectorySigns> signs = co_await read_directory_signs(&loop, &config);
  if (config.is_controller || request.new_metadata_log) {
    if (const auto problem = log_problem(signs, request)) co_return std::unexpected(*problem);
  }
  const bool is_new_node = !signs.front().formatted && !request.new_metadata_log;
  if (const auto problem = quorum_problem(config, request, is_new_node)) {
    co_return std::unexpected(*problem);
  }
  if (config.is_controller) CO_TRY(add_users_of_settings(loop, config, request));
  const base::SharedBytes bootstrap = CO_TRY(bootstrap_bytes(request, loop.wall_now()));
  const raft::VoterSet voters = CO_TRY(initial_voters(config, request));
  FormatOutcome outcome{.cluster_id = request.cluster_id, .formatted = {}, .untouched = {}};
  for (const Found& found : CO_TRY(co_await survey(loop, config))) {
    if (const auto problem = formatted_problem(found, config, request)) {
      co_return std::unexpected(*problem);
    }
    (found.meta ? outcome.untouched : outcome.formatted).push_back(found.path);
  }
  const auto locks = CO_TRY(co_await lock_directories(
      loop, request.new_metadata_log ? data_directories(config) : outcome.formatted));
  // Another process may have been there first.
  for (const Found& found : CO_TRY(co_await survey(loop, config))) {
    if (found.meta && std::ranges::count(outcome.untouched, found.path) == 0) {
      co_return std::unexpected("Log directory " + found.path +
                                " was formatted by another process just now");
    }
  }
  for (const std::string& directory : outcome.formatted) {
    CO_TRY(co_await format_one(loop, config, request, directory, bootstrap, voters));
  }
  if (request.new_metadata_log) {
    if (signs.front().names_log) {
      CO_TRY(
          co_await storage::forget_metadata_high_watermark(&loop.disk(), config.metadata_log.dir));
    }
    CO_TRY(co_await mark_new_metadata_log(&loop, config.metadata_log.dir));
  }
  co_return outcome;
}

namespace {

rt::Task<std::expected<FormatOutcome, std::string>> format_if_empty(
    rt::Loop& loop, const config::BrokerConfig& config, config::FirstFormat first,
    rt::StopToken token) {
  const std::optional<std::string> cluster_id = first.cluster_id;
  // One whose disk does not answer may be left out of the start, or end it with the reason.
  std::string unreadable;
  for (const std::string& directory : data_directories(config)) {
    const auto meta = co_await storage::read_meta_properties(loop.disk(), directory);
    if (meta && meta->has_value()) {
      const std::optional<std::string>& has = (*meta)->cluster_id;
      if (!cluster_id || !has || *has == *cluster_id) co_return FormatOutcome{};
      const std::string other =
          "data directory " + directory + " belongs to cluster " + *has + ", not to " +
          *cluster_id +
          ": correct --cluster-id, CLUSTER_ID or KAFKA_CLUSTER_ID, or name another directory "
          "in log.dirs";
      if (!(co_await other_named_nodes(&loop, &config)).empty()) co_return std::unexpected(other);
      // A container may have had CLUSTER_ID all along, and a lone node disagrees with nobody.
      LOG_WARN(loop.log(), "server", "{}", other);
      co_return FormatOutcome{};
    }
    if (!meta) unreadable = meta.error().message;
  }
  if (!unreadable.empty()) co_return std::unexpected(std::move(unreadable));
  // Before the other voters are told that this one is empty, and again under the locks.
  CO_TRY(co_await check_unused(loop, config));
  auto request = CO_TRY(co_await first_request(&loop, &config, std::move(first), token));
  if (!request) co_return FormatOutcome{};
  {
    const auto locks = CO_TRY(co_await lock_directories(loop, data_directories(config)));
    CO_TRY(co_await check_unused(loop, config));
  }
  co_return co_await format_node(loop, config, std::move(*request));
}

// The cluster's id if the node was formatted as a first voter, and has never run.
rt::Task<std::optional<std::string>> cluster_to_found(rt::Loop& loop,
                                                      const config::BrokerConfig& config) {
  const std::string& directory = config.metadata_log.dir;
  const auto meta = co_await storage::read_meta_properties(loop.disk(), directory);
  if (!meta || !meta->has_value() || !co_await check_unused(loop, config)) co_return std::nullopt;
  const std::string first_voters =
      directory + "/" + std::string(storage::kMetadataLogName) + "/" + storage::to_file_name({});
  if (config.quorum.voters.empty() && !co_await loop.disk().info(first_voters)) {
    co_return std::nullopt;
  }
  co_return (*meta)->cluster_id;
}

}  // namespace

rt::Task<std::expected<void, std::string>> check_new_directories(
    rt::Loop* loop, const config::BrokerConfig* config) {
  const config::Layers* layers = &config->layers;
  const bool named = layers->is_set("log.dirs") || layers->is_set("log.dir");
  for (const std::string& directory : data_directories(*config)) {
    const bool is_default = !named && std::ranges::count(config->log.dirs, directory) > 0;
    const auto mistake = config::path_mistake(directory);
    if (!is_default && !mistake) continue;
    const auto meta = co_await storage::read_meta_properties(loop->disk(), directory);
    if (!meta || meta->has_value()) continue;
    if (is_default) {
      co_return std::unexpected("log.dirs is not set, and many systems empty its default " +
                                directory + ": set log.dirs, for example to /var/lib/moldau");
    }
    co_return std::unexpected(
        "the data directory " + directory + " is not formatted, and its path has " + *mistake +
        ". Correct log.dirs, log.dir or metadata.log.dir. If that is its name, run `moldau storage "
        "format`");
  }
  constexpr std::string_view kScheme = "file://";
  const std::string url(base::trim(layers->get("moldau.tier.url").value_or("")));
  // A store may lie beside data that has such a path already.
  if (!url.starts_with(kScheme) || config::path_mistake(config->metadata_log.dir)) co_return {};
  const std::string folder = url.substr(kScheme.size());
  const auto mistake = config::path_mistake(folder);
  if (!mistake || co_await loop->disk().info(folder)) co_return {};
  co_return std::unexpected("the object store " + folder + " does not exist, and its path has " +
                            *mistake + ". Correct moldau.tier.url. If that is its name, create it");
}

rt::Task<std::expected<FormatOutcome, std::string>> format_first_start(
    rt::Loop& loop, const config::BrokerConfig& config, config::FirstFormat first,
    rt::StopToken token) {
  CO_TRY(co_await check_new_directories(&loop, &config));
  FormatOutcome outcome = CO_TRY(co_await format_if_empty(loop, config, first, token));
  if (!may_meet_voters(config, first) || token.stop_requested()) co_return outcome;
  if (const auto cluster_id = co_await cluster_to_found(loop, config)) {
    CO_TRY(co_await wait_for_founders(&loop, &config, std::move(first), *cluster_id, token));
  }
  co_return outcome;
}

}  // namespace moldau::broker
