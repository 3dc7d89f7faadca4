#include "cmd/moldau/node/node_options.h"

#include <algorithm>
#include <fstream>
#include <iostream>
#include <sstream>

#include "cmd/moldau/command.h"
#include "io/runtime.h"

namespace moldau::cmd {
namespace {

std::expected<config::Properties, std::string> read_properties(const std::string& path) {
  std::ifstream file(path);
  if (!file) return std::unexpected("cannot read " + path + ": is the path right?");
  std::ostringstream text;
  text << file.rdbuf();
  auto parsed = config::Properties::parse(text.str());
  if (!parsed) {
    return std::unexpected(path + ":" + std::to_string(parsed.error().line) + ": " +
                           parsed.error().message);
  }
  return std::move(*parsed);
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

std::expected<config::LoadedConfig, int> NodeOptions::load() const {
  config::Properties properties;
  bool json = false;
  const auto refuse = [&](const std::string& why) {
    if (json) {
      std::cerr << io::log_line(io::LogFormat::kJson, base::LogLevel::kError, "config",
                                {"{}", {why}});
    } else {
      std::cerr << "moldau: " << why << "\n";
    }
    return std::unexpected(kExitUsage);
  };
  if (config_file.empty()) {
    properties = config::default_properties(data_dir.empty() ? "data" : data_dir);
  } else {
    auto read = read_properties(config_file);
    if (!read) return refuse(read.error());
    properties = std::move(*read);
    if (!data_dir.empty()) properties.set("log.dirs", data_dir);
  }
  for (const std::string& pair : overrides) {
    const auto equals = pair.find('=');
    if (equals == std::string::npos || equals == 0) {
      return refuse("--override " + pair + ": write it as key=value");
    }
    properties.set(pair.substr(0, equals), pair.substr(equals + 1));
  }
  json = for_log && properties.get("moldau.log.format") == "json";
  config::LoadedConfig loaded = config::load(properties);
  // The built-in bootstrap server stands for the node itself, wherever --override moves it.
  const bool servers_given = std::ranges::any_of(overrides, [](const std::string& pair) {
    return pair.starts_with("controller.quorum.bootstrap.servers=");
  });
  if (config_file.empty() && !servers_given) loaded.config.quorum.bootstrap_servers.clear();
  if (loaded.ok() && (!strict || loaded.problems.empty())) return loaded;
  for (const config::Problem& problem : loaded.problems) {
    if (!strict && problem.kind != config::Problem::Kind::kError) continue;
    std::string where = config_file.empty() ? "settings" : config_file;
    if (problem.line > 0) where += ":" + std::to_string(problem.line);
    static_cast<void>(refuse(where + ": " + problem.message));
  }
  return std::unexpected(kExitUsage);
}

}  // namespace moldau::cmd
