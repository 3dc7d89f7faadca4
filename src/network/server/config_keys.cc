#include "server/config_keys.h"

#include <utility>

#include "config/link_settings.h"
#include "config/table.h"
#include "wire/link_commands.h"

namespace moldau::broker {

const config::Key* find_config_key(ConfigType type, std::string_view name) {
  switch (type) {
    case ConfigType::kTopic:
      return config::find_key(config::Scope::kTopic, name);
    case ConfigType::kBroker:
      return config::find_broker_key(name);
    case ConfigType::kGroup:
      return config::find_key(config::Scope::kGroup, name);
    case ConfigType::kClientMetrics:
      return config::find_key(config::Scope::kClientMetrics, name);
    case ConfigType::kUnknown:
    case ConfigType::kBrokerLogger:
      break;
  }
  return nullptr;
}

bool may_be_secret(ConfigType type, std::string_view name) {
  if (std::to_underlying(type) == config::kLinkResourceType) {
    return wire::link_setting::is_credential(name);
  }
  if (type == ConfigType::kBrokerLogger) return false;
  if (type == ConfigType::kTopic && config::is_link_key(name)) return false;
  const config::Key* key = find_config_key(type, name);
  return key == nullptr || key->sensitive();
}

}  // namespace moldau::broker
