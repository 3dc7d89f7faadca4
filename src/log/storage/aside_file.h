// A file with batches that belong to no log: what a replica has dropped, a segment of a stray
// directory, or what was taken out as damage. Storage lists these files, and replication removes
// those that an in-sync replica makes needless. The first loop.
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
  base::TopicId topic_id;  // only a stray has one
  std::uint64_t bytes = 0;
  // The disk has had less spare space than all such files on it take.
  bool crowds = false;

  // Replication sets these. They begin anew when the file begins to crowd its disk.
  struct Standing {
    bool stays = false;  // no replica waits for its space
    int attempts = 0;
    base::Instant due;
  } standing;
};

struct AsideBatches {
  std::vector<record::BatchView> batches;  // none: the file ends here, but for zeros
  std::uint64_t end = 0;                   // the position behind them
};

// The next batches from this position on. kCorruptMessage when no batch begins there.
[[nodiscard]] rt::Task<Result<AsideBatches>> read_aside(rt::Loop* loop, std::string path,
                                                        std::uint64_t position);
// A stray directory goes with its last records.
[[nodiscard]] rt::Task<Result<void>> remove_aside(rt::Disk* disk, AsideFile file);
// Gives a stray's segment a second, durable name as a file of dropped records, and yields its path.
[[nodiscard]] rt::Task<Result<std::string>> keep_stray_as(rt::Loop* loop, AsideFile file,
                                                          Keep keep);
// Leaves of a stray's segment only what lies from this position on, which it copies.
[[nodiscard]] rt::Task<Result<void>> cut_stray_before(rt::Disk* disk, AsideFile file,
                                                      std::uint64_t position);

}  // namespace moldau::storage
