// Decides whether a broker that registers again still has the records that it acknowledged. The
// table "a broker comes back" in docs/internals/elections.md lists the cases. The function is pure,
// and runs on any loop.
#pragma once

#include <cstdint>
#include <vector>

#include "base/uuid.h"

namespace moldau::controller {

enum class LastRun : std::uint8_t {
  kStoppedCleanly,
  kSyncedItsWrites,  // The broker crashed, and recovers its synced writes from its journal.
  // The broker may have lost writes: it did not sync them, has no journal, or has the clean
  // shutdown marker of another run than its last.
  kUnknown,
};

struct Comeback {
  LastRun last_run = LastRun::kUnknown;
  // True if a log directory that the broker had registered before is missing.
  bool lacks_a_directory = false;
  // The log directories that were wiped or restored from a backup, and still have their old ids.
  std::vector<base::DirectoryId> rolled_back = {};
};

enum class Kept : std::uint8_t {
  kAll,  // The replica has all its records, and stays eligible while its directory is registered.
  // The replica may lack records. It leaves the ELR, but may be elected as the last known leader.
  kMaybeLess,
  kUnknown,  // The replica leaves the ELR, and counts as lost until it has caught up.
};

// Returns how much one replica of the returning broker has kept. `recorded` is the replica's
// directory id in the metadata. `replicated` says that the partition has other replicas, whose logs
// may be newer even if they were restored too.
[[nodiscard]] Kept kept_after(const Comeback& comeback, const base::DirectoryId& recorded,
                              bool replicated);

}  // namespace moldau::controller
