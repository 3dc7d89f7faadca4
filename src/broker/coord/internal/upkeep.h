// The removal of offsets that nobody wants any more, and of groups that have none left: expired
// ones at each check interval, and those of deleted topics. An offset expires when it was neither
// committed nor subscribed to (idle_times.h) for offsets.retention.minutes, and for its topic's
// GroupSettings::longer_retention. It goes through the groups in slices, so that no step takes long
// and no batch grows large. Pure; one loop. Source:
// GroupCoordinatorShard.java, cleanupGroupMetadata(), OffsetMetadataManager.java (4.4); KIP-211.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "coord/group_coordinator.h"
#include "coord/internal/step.h"

namespace moldau::coord {

struct Shard;

// Before upkeep goes on when the log has refused its tombstones.
inline constexpr base::Duration kUpkeepPause = std::chrono::seconds(10);

struct Upkeep {
  base::Instant next_check = base::kNever;
  // How far a pass has come: the group it goes on with; nothing while there is no pass.
  std::optional<base::GroupId> cursor;
  Sweep sweep = Sweep::kExpired;  // of that pass
  std::vector<Sweep> asked;       // passes that have not begun, each kind once
  // The tombstones of the last slice are not committed: the next one waits for them, so that they
  // do not pile up while the log stands still.
  bool waiting = false;
  base::Instant resume_at;
  // The first check after the last commit by an unconfirmed clock. Such commits count from it.
  std::optional<base::Timestamp> confirmed_since;

  void ask_for(Sweep what) {
    if (std::ranges::find(asked, what) == asked.end()) asked.push_back(what);
  }
  [[nodiscard]] base::Instant wake_at() const {
    if (waiting) return base::kNever;
    return std::max(resume_at, cursor || !asked.empty() ? base::Instant{} : next_check);
  }
};

// offsets.retention.check.interval.ms, bounded to what an Instant can hold.
[[nodiscard]] base::Duration upkeep_interval(const GroupSettings& settings);
// One slice of a pass that is due or under way.
void run_upkeep(Shard& shard, Step& step);

}  // namespace moldau::coord
