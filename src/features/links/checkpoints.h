// What proves a merge's checkpoint: the peer's batch at which it stands, and how far the log here
// reached then. The manager stores that together with the offsets. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "links/continuity.h"
#include "links/linked_topic.h"
#include "links/stops.h"

namespace moldau::links {

// Followed by the id of the peer's topic, a dot, and the number of a run of partitions (frozen).
inline constexpr std::string_view kCheckpointsPrefix = "moldau.link.copy.read.";
inline constexpr std::size_t kCheckpointsInSetting = 128;

struct Checkpoint {
  std::int64_t rejoins = 0;  // before it; a rejoin makes all earlier checkpoints void
  Mark last;
  // The imports up to `last` lie below this offset here, which ends a batch of this epoch.
  base::Offset own_end{0};
  base::LeaderEpoch own_epoch{-1};

  [[nodiscard]] std::string text() const;
  [[nodiscard]] static Checkpoint from(std::string_view text);

  friend bool operator==(const Checkpoint&, const Checkpoint&) = default;
};

// Of all partitions. A broker of an older release moves only the peer's offsets, and the checkpoint
// then has nothing else.
[[nodiscard]] std::vector<Checkpoint> checkpoints_of(const LocalTopic& topic, const Peer& peer);

// Where a new leader goes on. `own_end`: where the checkpoint's epoch ends in its log. That is too
// early after an unclean election here, which has taken imports with it.
[[nodiscard]] Checkpoint resume_from(const Checkpoint& stored, const CopyNote& note,
                                     base::Offset own_end);

// Adds the checkpoints that the leaders have reported to the change, and yields their offsets.
[[nodiscard]] Offsets advance_checkpoints(Change& change, const Reports& reports,
                                          const LocalTopic& topic, const Peer& peer);

}  // namespace moldau::links
