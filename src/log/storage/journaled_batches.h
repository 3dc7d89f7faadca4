// Finds the batches that a data directory's journal has and its segment files lack, without a
// replay: nothing is written, and a node may run there. The caller judges whether the journal
// counts. Memory: one region, and those batches. Any loop.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/bytes.h"
#include "record/batch.h"
#include "rt/disk.h"
#include "rt/task.h"
#include "storage/error.h"

namespace moldau::storage {

// By their positions in the segment.
using LackedBatches = std::map<std::uint64_t, record::BatchView>;
// By the segment's path within the data directory. A segment without a file is left out.
using JournaledBatches = std::map<std::string, LackedBatches>;

// Empty when there is no journal, when it is sealed, and when its header is not understood.
// `only_log`: the name of a log's directory; empty for all logs.
[[nodiscard]] rt::Task<Result<JournaledBatches>> read_journaled_batches(rt::Disk* disk,
                                                                        std::string directory,
                                                                        std::string only_log = {});

}  // namespace moldau::storage
