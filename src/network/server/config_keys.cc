#include "server/config_keys.h"

#include "config/table.h"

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

}  // namespace moldau::broker
