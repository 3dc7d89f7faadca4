// moldau config list|describe.
#include <algorithm>
#include <iostream>

#include "cmd/moldau/admin/config.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "config/layers.h"
#include "config/table.h"
#include "survey/check_facts.h"
#include "survey/units.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;

std::string source_text(std::int8_t source) {
  switch (static_cast<config::Source>(source)) {
    case config::Source::kTopic:
      return "topic";
    case config::Source::kDynamicBroker:
      return "this broker";
    case config::Source::kDynamicDefaultBroker:
      return "all brokers";
    case config::Source::kStaticBroker:
      return "server.properties";
    case config::Source::kDefault:
      return "default";
    case config::Source::kDynamicBrokerLogger:
      return "log level";
    case config::Source::kClientMetrics:
      return "client metrics";
    case config::Source::kGroup:
      return "group";
    case config::Source::kUnknown:
      break;
  }
  return "unknown";
}

json::object setting_document(const Setting& setting) {
  json::array behind;
  for (const auto& synonym : setting.synonyms) {
    behind.push_back(json::object{{"key", synonym.name},
                                  {"value", value_document(synonym.value)},
                                  {"source", source_text(synonym.source)}});
  }
  return {{"key", setting.name},
          {"value", value_document(setting.value)},
          {"source", source_text(setting.config_source)},
          {"read_only", setting.read_only},
          {"sensitive", setting.is_sensitive},
          {"documentation", setting.documentation.value_or("")},
          {"values", std::move(behind)}};
}

config::Scope scope_of(ConfigResource kind) {
  switch (kind) {
    case ConfigResource::kTopic:
      return config::Scope::kTopic;
    case ConfigResource::kGroup:
      return config::Scope::kGroup;
    case ConfigResource::kClientMetrics:
      return config::Scope::kClientMetrics;
    default:
      return config::Scope::kBroker;
  }
}

void print_long(const Setting& setting) {
  std::cout << printable(setting.name + " = " + value_text(setting)) << "\n";
  if (setting.documentation && !setting.documentation->empty()) {
    std::cout << "  " << *setting.documentation << "\n";
  }
  std::cout << "  from: " << source_text(setting.config_source)
            << (setting.read_only ? "; changes with a restart only" : "") << "\n";
  for (std::size_t i = 1; i < setting.synonyms.size(); ++i) {
    const auto& behind = setting.synonyms[i];
    std::cout << (i == 1 ? "  without it: " : "  then: ") << behind.name << " = "
              << printable(survey::explained_value(behind.name, behind.value.value_or("(null)")))
              << ", " << source_text(behind.source) << "\n";
  }
}

void print_table(const std::vector<Setting>& settings, std::size_t defaults) {
  if (!settings.empty()) {
    Table table({"KEY", "VALUE", "FROM"});
    for (const Setting& setting : settings) {
      table.add({setting.name, value_text(setting), source_text(setting.config_source)});
    }
    table.print();
  }
  if (settings.empty()) std::cout << "Nothing is set.\n";
  if (defaults > 0) std::cout << defaults << " keys have their default; --all shows them.\n";
}

// Topics, brokers, groups and client metrics, as far as they are of the kind that was asked for.
rt::Task<client::ClientResult<std::vector<std::string>>> resource_names(client::Cluster& cluster,
                                                                        ConfigResource kind) {
  client::SettingsAdmin admin(cluster);
  std::vector<std::string> names;
  if (kind == ConfigResource::kTopic) {
    for (const auto& topic : CO_TRY(co_await client::Admin(cluster).list_topics())) {
      names.push_back(topic.name.value());
    }
  } else if (kind == ConfigResource::kBroker) {
    CO_TRY(co_await cluster.refresh(std::nullopt, cluster.default_deadline()));
    names.emplace_back();
    for (const auto& broker : cluster.brokers()) names.push_back(std::to_string(broker.id.value()));
  } else if (kind != ConfigResource::kBrokerLogger) {
    names = CO_TRY(co_await admin.names(kind));
  }
  co_return names;
}

}  // namespace

const std::map<std::string, ConfigResource>& config_kinds() {
  static const std::map<std::string, ConfigResource> kKinds{
      {"topic", ConfigResource::kTopic},
      {"broker", ConfigResource::kBroker},
      {"logger", ConfigResource::kBrokerLogger},
      {"group", ConfigResource::kGroup},
      {"client-metrics", ConfigResource::kClientMetrics}};
  return kKinds;
}

std::string value_text(const Setting& setting) {
  if (setting.is_sensitive) return "(hidden)";
  return setting.value ? survey::explained_value(setting.name, *setting.value) : "(null)";
}

json::value value_document(const std::optional<std::string>& value) {
  return value ? json::value(*value) : json::value(nullptr);
}

std::string suggestion(ConfigResource kind, const std::vector<std::string>& keys) {
  for (const std::string& key : keys) {
    if (config::find_key(scope_of(kind), key) != nullptr) continue;
    const auto nearest = config::nearest_key(scope_of(kind), key);
    if (nearest) return "; did you mean " + std::string(*nearest) + "?";
  }
  return "";
}

rt::Task<int> describe_settings(client::Cluster& cluster, const ConfigOptions& options) {
  client::SettingsAdmin admin(cluster);
  auto said = co_await admin.describe_one(options.resource(), options.resource_name());
  if (!said) co_return failed(said.error());
  std::ranges::sort(said->configs, {}, &Setting::name);
  std::vector<Setting> shown;
  std::size_t defaults = 0;
  for (Setting& setting : said->configs) {
    const bool named = std::ranges::find(options.items, setting.name) != options.items.end();
    const bool is_default =
        setting.config_source == static_cast<std::int8_t>(config::Source::kDefault) &&
        !survey::is_own(options.resource(), options.resource_name(), setting);
    const bool wanted = options.items.empty() ? options.everything || !is_default : named;
    if (wanted) shown.push_back(std::move(setting));
    if (!wanted && options.items.empty()) ++defaults;
  }
  if (options.client.json) {
    json::array documents;
    for (const Setting& setting : shown) documents.push_back(setting_document(setting));
    print_json(documents);
  } else if (options.items.empty()) {
    print_table(shown, defaults);
  } else {
    for (const Setting& setting : shown) print_long(setting);
  }
  int code = kExitDone;
  for (const std::string& key : options.items) {
    if (std::ranges::find(shown, key, &Setting::name) != shown.end()) continue;
    const std::string what = client::resource_text(options.resource(), options.resource_name());
    print_error(key + " is not set for " + what + suggestion(options.resource(), {key}));
    code = kExitFailed;
  }
  co_return code;
}

rt::Task<int> list_settings(client::Cluster& cluster, const ConfigOptions& options) {
  client::SettingsAdmin admin(cluster);
  Table table({"KIND", "NAME", "KEY", "VALUE"});
  json::array documents;
  int code = kExitDone;
  for (const auto& [kind_name, kind] : config_kinds()) {
    if (!options.kind.empty() && options.kind != kind_name) continue;
    auto names = co_await resource_names(cluster, kind);
    if (!names) co_return failed(names.error());
    auto all = co_await admin.describe(kind, std::move(*names));
    std::ranges::sort(all, {}, &client::SettingsDescription::name);
    if (const std::string failures = client::failures_text(all); !failures.empty()) {
      print_error(failures);
      code = kExitFailed;
    }
    for (const auto& [name, settings] : all) {
      if (!settings) continue;
      const std::string shown = name.empty() ? "all" : name;
      for (const Setting& setting : settings->configs) {
        if (!survey::is_own(kind, name, setting)) continue;
        table.add({kind_name, shown, setting.name, value_text(setting)});
        documents.push_back(json::object{{"kind", kind_name},
                                         {"name", shown},
                                         {"key", setting.name},
                                         {"value", value_document(setting.value)}});
      }
    }
  }
  if (options.client.json) {
    print_json(documents);
  } else if (!documents.empty()) {
    table.print();
  } else if (code == kExitDone) {
    std::cout << "Nothing is set in the cluster.\n";
  }
  co_return code;
}

}  // namespace moldau::cmd
