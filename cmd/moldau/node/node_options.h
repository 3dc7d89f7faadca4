// The options with which start and storage find a node's settings: a properties file, a data
// directory instead of one, and single keys that override either. KAFKA_* variables lie between the
// two.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include "config/broker_config.h"
#include "config/environment.h"

namespace moldau::cmd {

// A node's settings as its start sees them: with the variables applied and the references resolved.
struct NodeProperties {
  std::string file;  // that was read; empty for none
  config::Properties properties;
  config::AppliedEnvironment environment;
  std::vector<config::Problem> unresolved;  // references; their values are left as they are
  std::vector<std::string> notes;
};

struct NodeOptions {
  std::string config_file;
  std::string data_dir;
  std::vector<std::string> overrides;  // "key=value"
  bool strict = false;                 // warnings are errors
  bool for_log = false;  // what is wrong is said as moldau.log.format wants it: a node starts

  void add_to(CLI::App& command);
  [[nodiscard]] std::expected<NodeProperties, std::string> read() const;
  // Reads and checks the settings; prints what is wrong with them. Nothing when the node must not
  // start. Warnings are in the result, for the log. `first` gets what the variables say about empty
  // directories.
  [[nodiscard]] std::expected<config::LoadedConfig, int> load(
      config::FirstFormat* first = nullptr) const;
};

}  // namespace moldau::cmd
