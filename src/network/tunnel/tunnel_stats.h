// What tunnels count for the metrics. One loop.
#pragma once

#include <cstddef>
#include <cstdint>

namespace moldau::tunnel {

struct TunnelStats {
  std::uint64_t sent_bytes = 0;
  std::uint64_t received_bytes = 0;
  std::uint64_t repeated_bytes = 0;  // that a ring has saved, in either direction
  std::size_t tunnels = 0;           // now
  std::size_t streams = 0;           // now
};

}  // namespace moldau::tunnel
