#include "apis/admin/config_resources.h"

#include <charconv>
#include <system_error>

#include "apis/broker_services.h"

namespace moldau::broker {

config::Layers layers_of(const ApiContext& shard, const metadata::Image& image) {
  config::Layers layers = shard.broker().config().layers;
  layers.set_dynamic(
      image.configs(metadata::ResourceType::kBroker, std::to_string(shard.node_id().value())),
      image.configs(metadata::ResourceType::kBroker, ""));
  return layers;
}

std::optional<base::BrokerId> parse_node_name(std::string_view name) {
  if (name.starts_with('+') && !name.starts_with("+-")) name.remove_prefix(1);
  std::int32_t id = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), id);
  if (error != std::errc{} || end != name.data() + name.size()) return std::nullopt;
  return base::BrokerId(id);
}

}  // namespace moldau::broker
