#include "apis/config_resources.h"

#include <charconv>
#include <system_error>

#include "node/broker.h"
#include "config/table.h"

namespace moldau::broker {

config::Layers layers_of(const Shard& shard, const metadata::Image& image) {
  config::Layers layers = shard.broker().config().layers;
  layers.set_dynamic(
      image.configs(metadata::ResourceType::kBroker, std::to_string(shard.node_id().value())),
      image.configs(metadata::ResourceType::kBroker, ""));
  return layers;
}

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

std::optional<base::BrokerId> parse_node_name(std::string_view name) {
  if (name.starts_with('+') && !name.starts_with("+-")) name.remove_prefix(1);
  std::int32_t id = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), id);
  if (error != std::errc{} || end != name.data() + name.size()) return std::nullopt;
  return base::BrokerId(id);
}

}  // namespace moldau::broker
