// What a broker that registers again has kept of the records that it acknowledged. Its table is
// "a broker comes back" in docs/internals/elections.md. Pure; any loop.
#pragma once

#include <cstdint>
#include <vector>

#include "base/uuid.h"

namespace moldau::controller {

enum class LastRun : std::uint8_t {
  kStoppedCleanly,
  kSyncedItsWrites,  // it crashed, and this run replays its journal
  kUnknown,          // no syncs, no journal, or the marker of another clean stop than the last
};

struct Comeback {
  LastRun last_run = LastRun::kUnknown;
  bool lacks_a_directory = false;                   // that it had registered before
  std::vector<base::DirectoryId> rolled_back = {};  // wiped or restored, under their old ids
};

enum class Kept : std::uint8_t {
  kAll,        // the replica stays eligible, for as long as its directory is registered
  kMaybeLess,  // it leaves the ELR, and may lead again as the last leader
  kUnknown,    // it leaves the ELR, and counts as lost until it has caught up
};

// `recorded`: the replica's directory id. `replicated`: the partition has other replicas, whose
// logs may be newer even if they were restored too.
[[nodiscard]] Kept kept_after(const Comeback& comeback, const base::DirectoryId& recorded,
                              bool replicated);

}  // namespace moldau::controller
