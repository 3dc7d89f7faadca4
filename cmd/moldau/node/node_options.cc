#include "cmd/moldau/node/node_options.h"

#include <algorithm>
#include <filesystem>
#include <iostream>

#include "base/result.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/node/image_mounts.h"
#include "cmd/moldau/node/settings_file.h"
#include "config/aws_variables.h"
#include "config/environment.h"
#include "io/runtime.h"

namespace moldau::cmd {
namespace {

// The file, over it the variables, over them the command line.
std::expected<NodeProperties, std::string> gather_settings(const NodeOptions& options,
                                                           const config::ProviderSources& sources) {
  NodeProperties gathered;
  config::Properties& properties = gathered.properties;
  properties = options.config_file.empty() ? config::default_properties("data")
                                           : TRY(read_settings_file(options.config_file));
  const std::string own_dirs(properties.get("log.dirs").value_or(""));
  const std::string mounted = TRY(use_mounted_file(properties));
  gathered.file = mounted.empty() ? options.config_file : mounted;
  gathered.environment = config::apply_environment(sources, properties);
  if (options.data_dir.empty()) choose_data_directories(own_dirs, properties, gathered.environment);
  const auto set = [&](const std::string& key, const std::string& value) {
    properties.set(key, value);
    gathered.environment.variables.erase(key);
  };
  if (!options.data_dir.empty()) set("log.dirs", options.data_dir);
  for (const std::string& pair : options.overrides) {
    const auto equals = pair.find('=');
    if (equals == std::string::npos || equals == 0) {
      return std::unexpected("--override " + pair + ": write it as key=value");
    }
    set(pair.substr(0, equals), pair.substr(equals + 1));
  }
  choose_object_store(properties);
  config::apply_aws_variables(sources.environment, properties);
  return gathered;
}

// Kafka reads every file as Latin-1, so for a name that is not ASCII it may have used another
// directory than the one that the file means. A node must not start empty beside its data.
void follow_encoded_directories(config::Properties& properties, std::vector<std::string>& notes) {
  const auto is_formatted = [](const std::string& dir) {
    std::error_code ignored;
    return !dir.empty() && std::filesystem::exists(dir + "/meta.properties", ignored);
  };
  for (const char* key : {"log.dirs", "log.dir", "metadata.log.dir"}) {
    const std::size_t notes_before = notes.size();
    std::string dirs;
    for (std::string dir : config::split_list(properties.get(key).value_or(""))) {
      for (const std::string& other :
           {base::latin1_to_utf8(dir), base::utf8_to_latin1(dir).value_or("")}) {
        if (is_formatted(dir) || !is_formatted(other)) continue;
        notes.push_back(std::string(key) + " names " + dir +
                        ", but the data is in a directory with that name in another encoding, "
                        "which is used; rename that directory while the node is stopped");
        dir = other;
      }
      base::append_listed(dirs, dir, ",");
    }
    if (notes.size() > notes_before) properties.set(key, dirs);
  }
}

// These passwords come from variables, and are in no setting.
void resolve_first_passwords(config::Properties settings, const config::ProviderSources& sources,
                             config::AppliedEnvironment& environment) {
  constexpr std::string_view kKey = "sasl.password";
  for (config::FirstUser& user : environment.first_format.users) {
    settings.set(kKey, user.password.reveal());
    for (config::Problem& problem : config::resolve_references(settings, sources)) {
      if (problem.key != kKey) continue;
      problem.message.replace(0, kKey.size(), "the variable with the password of " + user.name);
      environment.problems.push_back(std::move(problem));
    }
    user.password = std::string(settings.get(kKey).value_or(""));
  }
}

}  // namespace

void NodeOptions::add_to(CLI::App& command) {
  command.add_option("--config,-c", config_file, "Kafka's server.properties of this node");
  command.add_option("--data-dir", data_dir,
                     "Data directory of a node without a properties file (default: data)");
  command.add_option("--override", overrides, "Sets one key: --override num.partitions=3")
      ->allow_extra_args(false)
      ->type_name("KEY=VALUE");
}

std::expected<NodeProperties, std::string> NodeOptions::read() const {
  const config::ProviderSources sources = process_sources();
  NodeProperties node = TRY(gather_settings(*this, sources));
  resolve_first_passwords(node.properties, sources, node.environment);
  node.unresolved = config::resolve_references(node.properties, sources);
  node.notes = node.environment.hints;
  follow_encoded_directories(node.properties, node.notes);
  return node;
}

std::expected<config::LoadedConfig, int> NodeOptions::load(config::FirstFormat* first) const {
  bool json = false;
  const auto refuse = [&](const std::string& why) {
    if (json) {
      std::cerr << io::log_line(io::LogFormat::kJson, base::LogLevel::kError, "config",
                                {"{}", {why}});
    } else {
      print_error(why);
    }
    return std::unexpected(kExitUsage);
  };
  auto gathered = read();
  if (!gathered) return refuse(gathered.error());
  const config::Properties& properties = gathered->properties;
  const config::Values& variables = gathered->environment.variables;
  json = for_log && properties.get("moldau.log.format") == "json";
  config::LoadedConfig loaded;
  loaded.problems = gathered->unresolved;
  if (loaded.ok()) loaded = config::load(properties);
  loaded.notes = gathered->notes;
  const auto& of_variables = gathered->environment.problems;
  loaded.problems.insert(loaded.problems.begin(), of_variables.begin(), of_variables.end());
  if (first != nullptr) *first = std::move(gathered->environment.first_format);
  // The built-in bootstrap server stands for the node itself, wherever its listener is moved.
  const bool servers_given = variables.contains("controller.quorum.bootstrap.servers") ||
                             std::ranges::any_of(overrides, [](const std::string& pair) {
                               return pair.starts_with("controller.quorum.bootstrap.servers=");
                             });
  if (config_file.empty() && !servers_given) loaded.config.quorum.bootstrap_servers.clear();
  if (loaded.ok() && (!strict || loaded.problems.empty())) return loaded;
  for (const config::Problem& problem : loaded.problems) {
    if (!strict && problem.kind != config::Problem::Kind::kError) continue;
    const bool of_variable =
        std::ranges::count(of_variables, problem.key, &config::Problem::key) > 0;
    std::string where = gathered->file.empty() || of_variable ? "settings" : gathered->file;
    if (problem.line > 0) where += ":" + std::to_string(problem.line);
    if (const auto at = variables.find(problem.key); at != variables.end()) where = at->second;
    static_cast<void>(refuse(where + ": " + problem.message));
  }
  for (const std::string& hint : gathered->environment.hints) static_cast<void>(refuse(hint));
  return std::unexpected(kExitUsage);
}

}  // namespace moldau::cmd
