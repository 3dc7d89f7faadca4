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

// The resource type and the key of the ConfigRecord that holds Era::to_string(). Its resource has
// no name.
inline constexpr std::int8_t kEraResourceType = 111;
inline constexpr std::string_view kEraKey = "era";

struct Era {
  base::Uuid chain;  // a random id that a cluster shares with all copies of its disks
  base::Uuid id;
  // Every partition got this leader epoch when the era began. It is 0 in the first era, and orders
  // the eras that have the same `chain`.
  base::LeaderEpoch first_epoch{0};
  // Each regular update of the era in the metadata and the object store (a step) increments `step`
  // and draws a random `stamp`. So two clusters that run on copies of the same disks never write
  // the same update.
  std::int64_t step = 0;
  base::Uuid stamp;
  // True if the cluster runs on copied disks, and may therefore only read the object store.
  bool is_copy = false;

  // "1;CHAIN;ID;FIRST-EPOCH;STEP;STAMP;owner", or with "copy" at the end.
  [[nodiscard]] std::string to_string() const;
  [[nodiscard]] static std::optional<Era> parse(std::string_view text);
  friend bool operator==(const Era&, const Era&) = default;
};

enum class EraOrder : std::uint8_t {
  kSame,
  // The object store lacks the metadata's last update of the era, or was restored to an earlier
  // state.
  kBehind,
  // The object store has an update of the era that this metadata has never had.
  kParted,
};
// Returns how the object store's era relates to the metadata's.
[[nodiscard]] EraOrder compare_eras(const Era& in_store, const Era& in_metadata);

// Reports whether the leader epoch `first` is above `before` and at most `now`. `first` is the
// first epoch of an era, or of a fork (a new topic that begins with another topic's records). If it
// is 0, there is no such beginning, and the result is false.
[[nodiscard]] constexpr bool begins_between(base::LeaderEpoch first, base::LeaderEpoch before,
                                            base::LeaderEpoch now) {
  return first > base::LeaderEpoch(0) && before < first && first <= now;
}

}  // namespace moldau::config
