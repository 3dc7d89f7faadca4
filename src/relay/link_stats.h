// What links count for the metrics. One loop.
#pragma once

#include <cstddef>
#include <cstdint>

namespace moldau::relay {

struct LinkStats {
  std::uint64_t sent_bytes = 0;
  std::uint64_t received_bytes = 0;
  std::uint64_t repeated_bytes = 0;  // that a ring has saved, in either direction
  std::size_t links = 0;             // now
  std::size_t streams = 0;           // now
};

}  // namespace moldau::relay
