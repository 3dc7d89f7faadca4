// Signs that a data directory has less than the node left in it, although it has kept its id. Its
// logs look whole then, so only the node can tell the controller. The storage's first loop.
#pragma once

#include <string>

#include "rt/disk.h"
#include "rt/task.h"
#include "storage/storage.h"

namespace moldau::storage {

// The sign, or nothing. For a directory of log.dirs under LogSync::kAck, before Storage::start().
[[nodiscard]] rt::Task<std::string> find_directory_loss(rt::Disk* disk, const Storage* storage,
                                                        const DataDirectory* directory,
                                                        const JournalEvidence* evidence);

}  // namespace moldau::storage
