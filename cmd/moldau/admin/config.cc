// moldau config list|describe|set|unset: settings of topics, brokers, groups and client metrics.
#include "cmd/moldau/admin/config.h"

#include <algorithm>
#include <cctype>
#include <iostream>
#include <memory>

#include "base/secret.h"
#include "base/text.h"
#include "cmd/moldau/admin/rack_warnings.h"
#include "cmd/moldau/check/schema_findings.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "config/describe.h"
#include "config/principal.h"
#include "config/rack_settings.h"
#include "config/stored_checks.h"
#include "config/table.h"
#include "config/tls_settings.h"
#include "config/value.h"
#include "server/config_keys.h"
#include "survey/check_facts.h"
#include "survey/units.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;

const Setting* find_setting(const Settings& settings, const std::string& key) {
  const auto found = std::ranges::find(settings.configs, key, &Setting::name);
  return found == settings.configs.end() ? nullptr : &*found;
}

// What holds once a resource's own value is gone.
std::string value_behind(ConfigResource kind, const std::string& name, const Setting* setting) {
  if (setting == nullptr) return "not set";
  if (!survey::is_own(kind, name, *setting)) return value_text(*setting);
  if (setting->synonyms.size() < 2) return "its default";
  const auto& behind = setting->synonyms[1];
  const std::string value = survey::explained_value(behind.name, behind.value.value_or("(null)"));
  return behind.name == setting->name ? value : behind.name + "=" + value;
}

// What the cluster says that its keys mean. Of all brokers it describes only what is set; any of
// them knows the rest.
rt::Task<Settings> explained_keys(client::Cluster& cluster, ConfigResource kind, std::string name,
                                  const Settings& described) {
  if (kind != ConfigResource::kBroker || !name.empty()) co_return described;
  const auto seen = co_await cluster.refresh(std::nullopt, cluster.default_deadline());
  const auto brokers = cluster.brokers();
  if (!seen || brokers.empty()) co_return described;
  const std::string broker = std::to_string(brokers.front().id.value());
  const auto said = co_await client::SettingsAdmin(cluster).describe_one(kind, broker);
  co_return said ? *said : described;
}

// Brokers store any key, and describe one outside their table only after it is set.
std::string reason_of_unlisted_key(const Settings& explained, const std::string& key) {
  const bool known = config::find_broker_key(key) != nullptr;
  const bool by_moldau = std::ranges::any_of(explained.configs, [](const Setting& one) {
    return one.name.starts_with("moldau.") && !one.is_sensitive;
  });
  if (!by_moldau) return known ? "" : "it is not a known configuration, unless a plugin reads it";
  std::string reason(config::no_stored_effect(key).value_or(""));
  if (known) return reason;
  const auto for_brokers = config::broker_synonyms(key);
  if (for_brokers.empty()) return reason + suggestion(ConfigResource::kBroker, {key});
  return reason + " of brokers; for all topics set " + std::string(for_brokers.front().broker_key);
}

// The map of protocols also has the listeners that only other nodes open.
bool names_no_listener(const Settings& broker, const std::string& key) {
  const auto split = config::split_listener_key(key);
  if (!split) return false;
  std::string known = config::http_tls_listener().name + "," + config::syslog_tls_listener().name;
  for (const char* list : {"listener.security.protocol.map", "controller.listener.names"}) {
    const Setting* setting = find_setting(broker, list);
    if (setting == nullptr) return false;
    known += "," + setting->value.value_or("");
  }
  return std::ranges::none_of(config::split_list(known), [&](std::string_view entry) {
    return base::same_in_any_case(entry.substr(0, entry.find_first_of(" :")), split->listener);
  });
}

std::string reason_without_effect(ConfigResource kind, const Settings& explained,
                                  const client::SettingChange& change) {
  if (!change.value) return "";
  if (names_no_listener(explained, change.name))
    return "it applies only once a listener has that name";
  if (const Setting* setting = find_setting(explained, change.name)) {
    return std::string(config::reason_without_effect(setting->documentation.value_or("")));
  }
  return kind == ConfigResource::kBroker ? reason_of_unlisted_key(explained, change.name) : "";
}

// Whether such a setting counts shows only afterwards, since it may raise moldau.version.
rt::Task<std::string> reason_of_rack_key(client::Cluster* cluster, std::string broker,
                                         client::SettingChange change) {
  if (!broker.empty()) co_return std::string(config::kOnlyForAllBrokers);
  const auto after =
      co_await client::SettingsAdmin(*cluster).describe_one(ConfigResource::kBroker, broker);
  const Setting* setting = after ? find_setting(*after, change.name) : nullptr;
  if (setting == nullptr) co_return "";
  // A broker hides the value of a key that it does not know.
  if (setting->is_sensitive) co_return "it is not a known configuration";
  co_return std::string(config::reason_without_effect(setting->documentation.value_or("")));
}

bool is_secret(ConfigResource kind, std::string_view key) {
  return broker::may_be_secret(static_cast<broker::ConfigType>(kind), key);
}

// A topic's settings after the changes. Empty if they leave its schema rule alone.
config::Values new_schema_rule(const Settings& before,
                               const std::vector<client::SettingChange>& changes) {
  config::Values values;
  for (const client::SettingChange& change : changes) {
    if (change.name.starts_with("moldau.schema.")) values[change.name] = change.value.value_or("");
  }
  if (values.empty()) return values;
  for (const Setting& setting : before.configs)
    values.emplace(setting.name, setting.value.value_or(""));
  return values;
}

// Says what becomes of each key: "retention.ms: 604800000 (7d) -> 3600000 (1h)".
rt::Task<int> change_settings(client::Cluster& cluster, const ConfigOptions& options,
                              std::vector<client::SettingChange> changes) {
  client::SettingsAdmin admin(cluster);
  const ConfigResource kind = options.resource();
  const std::string name = options.resource_name();
  const auto before = co_await admin.describe_one(kind, name);
  if (!before) co_return failed(before.error());
  const Settings explained = co_await explained_keys(cluster, kind, name, *before);
  const auto changed = co_await admin.change(kind, name, changes, options.dry_run);
  if (!changed) {
    std::vector<std::string> keys;
    for (const auto& change : changes) keys.push_back(change.name);
    client::ClientError error = changed.error();
    error.message += suggestion(kind, keys);
    co_return failed(error);
  }
  json::array documents;
  for (const client::SettingChange& change : changes) {
    const Setting* setting = find_setting(*before, change.name);
    const auto old = setting == nullptr ? std::nullopt : setting->value;
    std::string no_effect = reason_without_effect(kind, explained, change);
    if (kind == ConfigResource::kBroker && change.value && config::is_rack_key(change.name)) {
      no_effect = co_await reason_of_rack_key(&cluster, name, change);
    }
    // Of other kinds the cluster may know more keys than this release, and none is a secret.
    const bool hidden =
        change.value && kind == ConfigResource::kBroker && is_secret(kind, change.name);
    const auto value = hidden ? std::optional(std::string(base::kHidden)) : change.value;
    documents.push_back(json::object{{"key", change.name},
                                     {"before", value_document(old)},
                                     {"value", value_document(value)},
                                     {"done", !options.dry_run},
                                     {"no_effect", no_effect}});
    if (options.client.json) continue;
    std::cout << (options.dry_run ? "would set " : "") << change.name << ": "
              << (setting == nullptr ? "not set" : printable(value_text(*setting))) << " -> "
              << printable(hidden  ? "(hidden)"
                           : value ? survey::explained_value(change.name, *value)
                                   : value_behind(kind, name, setting))
              << "\n";
    if (!no_effect.empty()) std::cout << "  without effect: " << no_effect << "\n";
  }
  if (options.client.json) print_json(documents);
  for (const client::SettingChange& change : changes) {
    for (const auto& mismatch :
         config::setting_mismatches(change.name, change.value.value_or(""))) {
      print_error("warning: " + mismatch.text());
    }
  }
  co_await warn_of_unchecked_schemas(&cluster, name, new_schema_rule(*before, changes));
  if (kind == ConfigResource::kTopic || (kind == ConfigResource::kBroker && name.empty())) {
    co_await warn_of_rack_settings(&cluster, name, std::move(changes));
  }
  co_return kExitDone;
}

rt::Task<int> set_settings(client::Cluster& cluster, const ConfigOptions& options) {
  std::vector<client::SettingChange> changes;
  for (const std::string& pair : options.items) {
    const std::size_t equals = pair.find('=');
    if (equals == std::string::npos || equals == 0) {
      // It may be the rest of a password that the shell has split.
      const bool hidden = !changes.empty() && is_secret(options.resource(), changes.back().name);
      print_error((hidden ? "the word after " + changes.back().name : pair) +
                  ": write it as key=value, for example retention.ms=7d");
      co_return kExitUsage;
    }
    const std::string key = pair.substr(0, equals);
    changes.push_back({.name = key, .value = survey::plain_value(key, pair.substr(equals + 1))});
  }
  co_return co_await change_settings(cluster, options, std::move(changes));
}

rt::Task<int> unset_settings(client::Cluster& cluster, const ConfigOptions& options) {
  std::vector<client::SettingChange> changes;
  for (const std::string& key : options.items) {
    changes.push_back({.name = key, .value = std::nullopt});
  }
  co_return co_await change_settings(cluster, options, std::move(changes));
}

CLI::Option* add_kind(CLI::App& command, ConfigOptions& options) {
  std::vector<std::string> words;
  for (const auto& [word, kind] : config_kinds()) words.push_back(word);
  return command.add_option("kind", options.kind, "What is set")->check(CLI::IsMember(words));
}

CLI::App* add_named(CLI::App& config, const char* name, const char* help,
                    const std::shared_ptr<ConfigOptions>& options, ClientTask<ConfigOptions> task,
                    Action& action) {
  CLI::App* command = add_client_command(config, name, help, options, task, action);
  add_kind(*command, *options)->required();
  command->add_option("name", options->name, "Name of the resource; for brokers an id, or all")
      ->required();
  return command;
}

}  // namespace

void add_config(CLI::App& app, Action& action) {
  CLI::App* config =
      app.add_subcommand("config", "Settings of topics, brokers, groups and client metrics");
  config->require_subcommand(1);
  config->footer(
      "Examples:\n"
      "  moldau config list\n"
      "  moldau config describe topic orders retention.ms\n"
      "  moldau config set topic orders retention.ms=7d segment.bytes=256MiB --dry-run\n"
      "  moldau config unset broker all log.cleaner.threads");

  auto listed = std::make_shared<ConfigOptions>();
  CLI::App* command = add_client_command(*config, "list", "List all dynamic settings", listed,
                                         &list_settings, action);
  add_kind(*command, *listed);
  command->footer("Examples:\n  moldau config list\n  moldau config list topic");

  auto told = std::make_shared<ConfigOptions>();
  command = add_named(*config, "describe", "Show settings, where they come from, what they mean",
                      told, &describe_settings, action);
  command->add_option("key", told->items, "Only these keys, in full");
  command->add_flag("--all,-a", told->everything, "Include settings that have their default value");
  command->footer(
      "Examples:\n"
      "  moldau config describe topic orders\n"
      "  moldau config describe broker 1 log.retention.ms");

  auto set = std::make_shared<ConfigOptions>();
  command = add_named(*config, "set", "Set keys", set, &set_settings, action);
  command->add_option("setting", set->items, "Times may be 7d, 12h, 30m; sizes 1GiB, 10MB")
      ->type_name("KEY=VALUE")
      ->required();
  command->add_flag("--dry-run", set->dry_run, "Validate the change without making it");
  command->footer("Example:\n  moldau config set topic orders retention.ms=7d");

  auto unset = std::make_shared<ConfigOptions>();
  command = add_named(*config, "unset", "Remove settings, so that the inherited values apply",
                      unset, &unset_settings, action);
  command->add_option("key", unset->items, "Keys")->required();
  command->add_flag("--dry-run", unset->dry_run, "Validate the change without making it");
  command->footer("Example:\n  moldau config unset topic orders retention.ms");
}

}  // namespace moldau::cmd
