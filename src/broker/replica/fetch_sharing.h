// FetchSharing decides over which connection one loop of a follower fetches from one leader. Loops
// share a connection, so that one fetch serves them all. A loop that would hold the others up, or
// has the work to pay for fetches of its own, takes a connection of its own while that lasts. Pure.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "base/time.h"

namespace moldau::replica {

// How long a shared fetch waits for the sync of a partition. Then it continues without that one.
inline constexpr base::Duration kSharedSyncWaitMax = std::chrono::milliseconds(50);
// The records of one loop, and of all loops, beside which the fetch itself costs little.
inline constexpr std::size_t kHeavyLoopBytes = std::size_t{512} << 10;
inline constexpr std::size_t kHeavyResponseBytes = std::size_t{4} << 20;
// A loop adds up the time of its heavy fetches, and takes off a part of the time of its light ones.
// So the few large responses that follow a short stall move no loop.
inline constexpr base::Duration kHeavyTimeToLeave = std::chrono::milliseconds(300);
inline constexpr int kLightTimeDivisor = 4;
// One fetch counts for no more, because its time may be that of a long poll.
inline constexpr base::Duration kHeavyFetchTimeMax = std::chrono::milliseconds(100);
inline constexpr base::Duration kLightTimeToReturn = std::chrono::seconds(5);

// What a response meant for one loop.
struct FetchLoad {
  std::size_t bytes = 0;
  // Of the whole response, if no other loop has more of it. So one loop leaves at a time.
  std::size_t response_bytes = 0;
  // What the request allowed. Under a memory limit that is less than kHeavyResponseBytes needs.
  std::size_t response_bytes_max = SIZE_MAX;
  // A replica still lacks committed records, which the leader may have to read from its disk.
  bool catches_up = false;
  bool syncs_slowly = false;  // A sync has taken kSharedSyncWaitMax, and may still run.
  bool lacks_room = false;    // The loop has too many bytes that are not durable.
};

class FetchSharing {
 public:
  enum class Place : std::uint8_t {
    kShared,
    // The shared session forgets the loop's partitions first. A leader that met them in a second
    // session of this follower would end the first one, for all loops.
    kLeaving,
    kOwn,
  };

  explicit FetchSharing(std::size_t loops)
      : loops_(loops), place_(loops == 1 ? Place::kOwn : Place::kShared) {}

  // Call it between two fetches of the loop's present connection.
  void step(const FetchLoad& load, base::Instant now);
  [[nodiscard]] Place place() const { return place_; }
  [[nodiscard]] bool shares() const { return place_ != Place::kOwn; }

 private:
  std::size_t loops_;
  Place place_;
  base::Duration heavy_time_{0};
  base::Instant stepped_at_;
};

}  // namespace moldau::replica
