// What the requests about configs have in common. Any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "apis/api_context.h"
#include "base/ids.h"
#include "config/key.h"
#include "config/layers.h"
#include "membership/metadata_publisher.h"
#include "metadata/image.h"
#include "server/config_keys.h"
#include "wire/error_code.h"

namespace moldau::broker {

// Why a resource is not changed or described. Kafka leaves the message out where the code's own
// says enough.
struct ConfigRefusal {
  wire::ErrorCode code = wire::ErrorCode::kInvalidRequest;
  std::optional<std::string> message;
};

// The node's file under what is stored in the cluster for this node and for all.
[[nodiscard]] config::Layers layers_of(const ApiContext& shard, const metadata::Image& image);

// A resource name that is a node's number, as Java reads one: with an optional sign.
[[nodiscard]] std::optional<base::BrokerId> parse_node_name(std::string_view name);

}  // namespace moldau::broker
