// An era is a stretch of a cluster's history in which its disks were not restored from a copy. The
// metadata and the object store each hold the newest era that they have seen. The cluster regularly
// updates both, which is called a step; a copy of its disks then lacks the store's last step.
// docs/internals/eras.md has the protocol. The names and the text are frozen. Values; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/uuid.h"
#include "config/epoch_jumps.h"

namespace moldau::config {

// The ConfigRecord that holds the text. Its resource has no name.
inline constexpr std::int8_t kEraResourceType = 111;
inline constexpr std::string_view kEraKey = "era";

struct Era {
  base::Uuid chain;  // a random id that a cluster shares with all copies of its disks
  base::Uuid id;
  // Every partition got this leader epoch when the era began. It is 0 in the first era, and orders
  // the eras of a chain.
  base::LeaderEpoch first_epoch{0};
  // Each step increments `step` and draws a random `stamp`, so that two copies never take the same
  // step.
  std::int64_t step = 0;
  base::Uuid stamp;
  bool is_copy = false;  // the cluster may only read the store

  // "1;CHAIN;ID;FIRST-EPOCH;STEP;STAMP;owner", or with "copy" at the end.
  [[nodiscard]] std::string to_string() const;
  [[nodiscard]] static std::optional<Era> parse(std::string_view text);
  friend bool operator==(const Era&, const Era&) = default;
};

enum class EraOrder : std::uint8_t {
  kSame,
  kBehind,  // the store lacks the last step, or has gone back
  kParted,  // the store has a step that this metadata has not taken
};
// Returns how the object store's era relates to the metadata's.
[[nodiscard]] EraOrder compare_eras(const Era& in_store, const Era& in_metadata);

// Reports whether an era or a fork whose first leader epoch is `first` begins after `before`, and
// no later than `now`.
[[nodiscard]] constexpr bool begins_between(base::LeaderEpoch first, base::LeaderEpoch before,
                                            base::LeaderEpoch now) {
  return first > base::LeaderEpoch(0) && before < first && first <= now;
}

}  // namespace moldau::config
