// What the subcommands of `moldau config` share.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include <boost/json.hpp>

#include "client/settings_admin.h"
#include "cmd/moldau/common/client_options.h"

namespace moldau::cmd {

using client::ConfigResource;
using Setting = wire::DescribeConfigsResponse::DescribeConfigsResourceResult;
using Settings = client::SettingsAdmin::Settings;

// As the command line names them.
[[nodiscard]] const std::map<std::string, ConfigResource>& config_kinds();

struct ConfigOptions {
  ClientOptions client;
  std::string kind;
  std::string name;
  std::vector<std::string> items;  // KEY, or KEY=VALUE to set
  bool everything = false;
  bool dry_run = false;

  [[nodiscard]] ConfigResource resource() const { return config_kinds().at(kind); }
  // The settings for all brokers belong to a broker without a name.
  [[nodiscard]] std::string resource_name() const {
    return resource() == ConfigResource::kBroker && name == "all" ? "" : name;
  }
};

[[nodiscard]] std::string value_text(const Setting& setting);
[[nodiscard]] boost::json::value value_document(const std::optional<std::string>& value);
// What to add to a refusal: the name that was meant.
[[nodiscard]] std::string suggestion(ConfigResource kind, const std::vector<std::string>& keys);

rt::Task<int> describe_settings(client::Cluster& cluster, const ConfigOptions& options);
rt::Task<int> list_settings(client::Cluster& cluster, const ConfigOptions& options);

}  // namespace moldau::cmd
