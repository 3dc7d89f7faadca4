// Removes the files that are set aside (storage/aside_file.h) and hold nothing that an in-sync
// replica on another broker lacks. That replica's batches are read and compared, because its
// offsets alone would not show damage that nobody has met yet. The first loop.
#pragma once

#include <cstdint>

#include "record/batch.h"
#include "replication/hole_exchange.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::broker {

class ReplicaManager;

// What has become of a batch in the other log.
enum class BatchFate : std::uint8_t {
  kHeld,
  kCompacted,  // the cleaner has rewritten it, in the same history
  kAbsent,     // by compaction, or with a file that somebody has removed
  kDeleted,    // its offsets lie below the log start
  kLacking,
};

// `theirs`: the other log's first batch that ends behind the start of `own`, or null. `other` has
// responded for the epoch of `own`.
[[nodiscard]] BatchFate fate_of(const record::BatchHeader& own, const record::BatchHeader* theirs,
                                const HoleResponse& other);

rt::Task<> sweep_aside_files(ReplicaManager* replicas, rt::StopToken token);

}  // namespace moldau::broker
