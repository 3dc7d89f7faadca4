// Rules of `check` about the settings of one node, from its server.properties or as a running
// broker tells them. Pure: typed settings in, findings out.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "config/broker_config.h"
#include "config/properties.h"
#include "survey/finding.h"

namespace moldau::survey {

struct NodeSettings {
  const config::BrokerConfig& config;
  std::size_t nodes = 1;         // of the cluster
  bool maybe_more = false;       // `nodes` are those that a file tells of
  bool authorizer_works = true;  // false if a broker reports that the setting has no effect
  bool running = false;          // the settings come from a broker, and not from a file
  bool remote_brokers = false;   // some broker advertises an address that is not loopback
  base::BrokerId id = base::kNoBroker;
  std::set<std::string> own{};               // keys with a dynamic value for this broker alone
  bool longer_retention_elsewhere = false;   // another broker keeps records for over a week
  std::vector<std::string> reported_dirs{};  // the absolute paths from DescribeLogDirs, if any
};

// The min.insync.replicas with which a failure loses no acknowledged record and, from three copies
// on, stops no writes.
[[nodiscard]] constexpr std::int64_t sound_min_isr(std::int64_t copies) {
  return copies > 2 ? copies - 1 : copies;
}

[[nodiscard]] bool is_loopback(const std::string& host);

// How to apply "key=value" to running brokers: a command, or a restart if the key needs one.
// `owner` is a broker with a dynamic value of its own, which overrides the value for all brokers.
[[nodiscard]] std::string broker_setting_fix(const std::string& setting,
                                             std::optional<base::BrokerId> owner = {});

// For a setting without effect that is a guard (config/guards.h); nothing for any other.
[[nodiscard]] std::optional<Finding> guard_finding(const std::string& key, std::string_view value);

// What is unsafe or odd in values that a node would start with.
[[nodiscard]] Findings check_settings(const NodeSettings& node);

// The same for a file, with what is wrong with its lines. `name` is how findings call it.
[[nodiscard]] Findings check_file(const config::Properties& file, const std::string& name);

}  // namespace moldau::survey
