// What the requests about configs have in common. Any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "membership/metadata_publisher.h"
#include "node/shard.h"
#include "config/key.h"
#include "config/layers.h"
#include "metadata/image.h"
#include "wire/error_code.h"

namespace moldau::broker {

using ConfigType = metadata::ResourceType;

// Why a resource is not changed or described. Kafka leaves the message out where the code's own
// says enough.
struct ConfigRefusal {
  wire::ErrorCode code = wire::ErrorCode::kInvalidRequest;
  std::optional<std::string> message;
};

// The node's file under what is stored in the cluster for this node and for all.
[[nodiscard]] config::Layers layers_of(const Shard& shard, const metadata::Image& image);

// The row behind a key of such a resource; null when it is not in the table: then its value may be
// a secret.
[[nodiscard]] const config::Key* find_config_key(ConfigType type, std::string_view name);

// A resource name that is a node's number, as Java reads one: with an optional sign.
[[nodiscard]] std::optional<base::BrokerId> parse_node_name(std::string_view name);

}  // namespace moldau::broker
