// An AsideFile is a file with batches that belong to no log: records that a replica has truncated,
// a segment of a "-stray" directory, or bytes that were taken out of a segment as damaged. The
// storage module lists these files, and the replication code removes those whose records an in-sync
// replica has too. Use on the node's first loop.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "record/batch.h"
#include "rt/loop.h"
#include "rt/task.h"
#include "storage/dropped_files.h"
#include "storage/error.h"

namespace moldau::storage {

struct AsideFile {
  enum class Kind : std::uint8_t { kUnconfirmed, kDropped, kStray, kDamaged };

  std::string path;
  Kind kind = Kind::kDropped;
  base::TopicPartition partition;
  base::TopicId topic_id;  // set only for kStray
  std::uint64_t bytes = 0;
  // True once the disk has been short of space: its spare space was less than the total size of its
  // AsideFiles.
  bool crowds = false;

  // The state of the replication code's attempts to find the file's records on an in-sync replica,
  // so that the file can be removed. The storage module resets it when `crowds` becomes true.
  struct Standing {
    bool stays = false;  // the file is kept, so no replica waits for its space
    int attempts = 0;
    base::Instant due;
  } standing;
};

struct AsideBatches {
  std::vector<record::BatchView> batches;  // empty if only zeros, or nothing, are left in the file
  std::uint64_t end = 0;                   // the position in the file after these batches
};

// Reads the next batches of the file, from `position` on. Fails with kCorruptMessage if no batch
// begins there.
[[nodiscard]] rt::Task<Result<AsideBatches>> read_aside(rt::Loop* loop, std::string path,
                                                        std::uint64_t position);
// Removes the file. If it is the last one with records in a stray directory, removes that
// directory.
[[nodiscard]] rt::Task<Result<void>> remove_aside(rt::Disk* disk, AsideFile file);
// Gives a segment of a stray directory a second, durable name as a file of dropped records
// (dropped_files.h), and returns that path.
[[nodiscard]] rt::Task<Result<std::string>> keep_stray_as(rt::Loop* loop, AsideFile file,
                                                          Keep keep);
// Removes the bytes before `position` from a segment of a stray directory, by replacing the file
// with a copy of the rest.
[[nodiscard]] rt::Task<Result<void>> trim_stray_before(rt::Disk* disk, AsideFile file,
                                                       std::uint64_t position);

}  // namespace moldau::storage
