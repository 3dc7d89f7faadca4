// Peer names the node that a connection is meant for. A value; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/ids.h"
#include "rt/net.h"

namespace moldau::metadata {
class Image;
}

namespace moldau::broker {

struct Peer {
  base::BrokerId id = base::kNoBroker;  // negative: whoever listens at the endpoint
  rt::Endpoint endpoint;
  // A broker's epoch, or the leader epoch of the active controller. After a restart the same name
  // may lead to another machine, so a connection serves for one epoch.
  std::int64_t epoch = -1;
  bool kafka = false;  // a broker that is registered as Apache Kafka

  friend bool operator==(const Peer&, const Peer&) = default;
};

// Nothing while the broker is unknown or fenced, or has no such listener.
[[nodiscard]] std::optional<Peer> locate_broker(const metadata::Image& image, base::BrokerId id,
                                                std::string_view listener);

inline constexpr std::string_view kBrokerNotLocated =
    "the broker is fenced, or lacks the listener of inter.broker.listener.name";
inline constexpr std::string_view kBrokerChanged = "the broker was fenced, or has registered anew";

}  // namespace moldau::broker
