// Before a truncation, a replica may set records aside in files (storage/aside_file.h). The sweeper
// removes such a file once it holds nothing that an in-sync replica on another broker lacks. That
// replica's batches are read and compared, because its offsets alone would not show damage that
// nobody has met yet. Runs on the first loop.
#pragma once

#include <cstdint>

#include "record/batch.h"
#include "replication/hole_exchange.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::broker {

class ReplicaManager;

// What has become of a set-aside batch in the other replica's log.
enum class BatchFate : std::uint8_t {
  kHeld,       // The other log has a batch with the same header.
  kCompacted,  // The other log's cleaner has rewritten it, in the same history.
  kAbsent,     // It is gone, by compaction or with a file that somebody has removed.
  kDeleted,    // Its offsets lie below the other log's start.
  kLacking,    // Nothing explains why the other log does not have it.
};

// Classifies the set-aside batch `own`. `theirs` is the other log's first batch that ends after the
// start of `own`, or null. `other` is that replica's response for the leader epoch of `own`.
[[nodiscard]] BatchFate fate_of(const record::BatchHeader& own, const record::BatchHeader* theirs,
                                const HoleResponse& other);

// Checks the files that are due, again and again, until the token stops it.
rt::Task<> sweep_aside_files(ReplicaManager* replicas, rt::StopToken token);

}  // namespace moldau::broker
