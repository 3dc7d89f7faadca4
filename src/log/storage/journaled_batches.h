// Finds the batches that a data directory's journal has and its segment files lack, without a
// replay. Nothing is written, so a node may be running on the directory. The caller judges whether
// the journal is still valid (journal_evidence.h). The search holds one region of the journal and
// the batches that it finds in memory. Any loop.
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

// The batches that one segment's file lacks, by their positions in that file.
using MissingBatches = std::map<std::uint64_t, record::BatchView>;
// The missing batches of each segment, by its path within the data directory. A segment without a
// file is left out.
using JournaledBatches = std::map<std::string, MissingBatches>;

// Returns an empty map if there is no journal, if a clean stop has sealed it, or if its header is
// not understood. `only_log` limits the search to the log whose directory has that name; empty
// means all logs.
[[nodiscard]] rt::Task<Result<JournaledBatches>> read_journaled_batches(rt::Disk* disk,
                                                                        std::string directory,
                                                                        std::string only_log = {});

}  // namespace moldau::storage
