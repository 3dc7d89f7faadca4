// ClientInstance is what a connection remembers of the client at its other end. It ends with the
// connection, so the limits on connections bound it. The loop of the connection.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "base/time.h"

namespace moldau::broker {

inline constexpr std::size_t kSoftwareTextBytesMax = 100;

struct ClientInstance {
  // The client's software as its last ApiVersions request named it, truncated to
  // kSoftwareTextBytesMax.
  std::string software_name;
  std::string software_version;
  // Whether the client is librdkafka 2.10 or later, which stops using a broker as soon as one
  // Metadata response omits that broker.
  bool drops_unlisted_brokers = false;

  // The terminating flag and the time of the last PushTelemetry request that was accepted.
  bool terminated = false;
  std::optional<base::Instant> pushed_at;
};

}  // namespace moldau::broker
