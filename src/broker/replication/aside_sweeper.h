// Before a truncation, a replica may set records aside: it saves them in files outside the log
// (storage/aside_file.h). The sweeper removes such a file once it holds nothing that an in-sync
// replica on another broker lacks. That replica's batches are read and compared, because its
// offsets alone would not reveal corruption that has not been detected yet. Runs on the first loop.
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
  kHeld,  // The other log has a batch with the same header.
  // The other log has the same leader epoch there, and its cleaner has rewritten the batch.
  kCompacted,
  // The other log has no batch there, in a range that it has compacted. Either compaction has
  // removed the batch, or somebody has removed a segment file.
  kAbsent,
  kDeleted,  // Its offsets lie below the other log's start.
  kLacking,  // Nothing explains why the other log does not have it.
};

// Classifies the set-aside batch `own`. `theirs` is the other log's first batch that ends after the
// start of `own`, or null. `other` is that replica's response for the leader epoch of `own`.
[[nodiscard]] BatchFate fate_of(const record::BatchHeader& own, const record::BatchHeader* theirs,
                                const HoleResponse& other);

// Periodically checks each file of set-aside records whose next check is due, and removes the files
// that are no longer needed. Runs until `token` is stopped.
rt::Task<> sweep_aside_files(ReplicaManager* replicas, rt::StopToken token);

}  // namespace moldau::broker
