#include "config/environment.h"

#include <algorithm>
#include <cctype>

#include "config/table.h"

namespace moldau::config {
namespace {

constexpr std::string_view kApachePrefix = "KAFKA_";
constexpr std::string_view kBitnamiPrefix = "KAFKA_CFG_";

std::string key_of_variable(std::string_view name) {
  std::string key;
  while (!name.empty()) {
    const std::size_t underscores = std::min({name.find_first_not_of('_'), name.size(), 3UZ});
    constexpr std::string_view kByUnderscores = "._-";
    key += underscores > 0 ? kByUnderscores[underscores - 1]
                           : static_cast<char>(std::tolower(static_cast<unsigned char>(name[0])));
    name.remove_prefix(std::max(underscores, 1UZ));
  }
  return key;
}

// Compose files leave a variable empty to say nothing. Only for texts is that a value.
bool says_nothing(const Key* key, std::string_view value) {
  return key != nullptr && trim(value).empty() && key->type != Type::kString &&
         key->type != Type::kList && key->type != Type::kPassword;
}

void apply_prefix(const Values& environment, std::string_view prefix, Properties& properties,
                  AppliedEnvironment& applied) {
  const bool only_settings = prefix == kBitnamiPrefix;
  for (const auto& [name, value] : environment) {
    if (!name.starts_with(prefix) || name.starts_with(kBitnamiPrefix) != only_settings) continue;
    // Kubernetes describes each service of the namespace so, and one may be called kafka-cfg.
    if (value.starts_with("tcp://") || name.contains("_PORT_") || name.contains("_SERVICE_HOST") ||
        name.contains("_SERVICE_PORT")) {
      continue;
    }
    const std::string key = key_of_variable(std::string_view(name).substr(prefix.size()));
    const Key* known = find_broker_key(key);
    if (says_nothing(known, value)) continue;
    if (known != nullptr || only_settings || key.starts_with("config.providers.") ||
        key == "zookeeper.connect") {
      properties.set(key, value);
      applied.variables[key] = name;
    } else if (const auto nearest = nearest_key(Scope::kBroker, key)) {
      applied.hints.push_back(name + " names no broker setting and is ignored; the nearest is " +
                              std::string(*nearest));
    }
  }
}

std::string listener_name_of(std::string_view listener) {
  return key_of_variable(listener.substr(0, listener.find(':')));
}

std::string comma_list(const std::vector<std::string>& words) {
  std::string text;
  for (const std::string& word : words) text.append(text.empty() ? "" : ",").append(word);
  return text;
}

// The variables often replace half of what the file says about listeners. The other half follows.
void match_listeners(const Values& set, Properties& properties) {
  auto bound = split_list(properties.get("listeners").value_or(""));
  auto advertised = split_list(properties.get("advertised.listeners").value_or(""));
  const auto is_bound = [&](const std::string& listener) {
    return std::ranges::find(bound, listener_name_of(listener), listener_name_of) != bound.end();
  };
  if (set.contains("listeners") && !set.contains("advertised.listeners")) {
    std::erase_if(advertised, [&](const std::string& listener) { return !is_bound(listener); });
    properties.set("advertised.listeners", comma_list(advertised));
    if (advertised.empty()) properties.erase("advertised.listeners");
  } else if (set.contains("advertised.listeners") && !set.contains("listeners")) {
    const std::size_t before = bound.size();
    for (const std::string& listener : advertised) {
      const std::size_t host = listener.find("://");
      if (is_bound(listener) || host == std::string::npos) continue;
      bound.push_back(listener.substr(0, host + 3) + listener.substr(listener.rfind(':')));
    }
    if (bound.size() > before) properties.set("listeners", comma_list(bound));
  }
}

}  // namespace

AppliedEnvironment apply_environment(const Values& environment, Properties& properties) {
  AppliedEnvironment applied;
  apply_prefix(environment, kApachePrefix, properties, applied);
  apply_prefix(environment, kBitnamiPrefix, properties, applied);
  // Each pair says one thing in two ways: the file's way must not contradict the variable's.
  const auto replace = [&](std::string_view one, std::string_view other) {
    const bool has_one = applied.variables.contains(one);
    if (has_one != applied.variables.contains(other)) properties.erase(has_one ? other : one);
  };
  replace("node.id", "broker.id");
  replace("controller.quorum.voters", "controller.quorum.bootstrap.servers");
  match_listeners(applied.variables, properties);
  return applied;
}

}  // namespace moldau::config
