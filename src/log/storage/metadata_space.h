// A node exits if it cannot write its metadata log. So when such a write finds the disk full, it
// does not wait for the next periodic check of free space: it frees the space of the file
// moldau.reserve, and is retried. Runs on the caller's loop.
#pragma once

#include <optional>

#include "rt/io_error.h"
#include "rt/loop.h"
#include "rt/task.h"
#include "storage/data_directory.h"

namespace moldau::storage {

// Returns true if the write that failed with `error` should be retried. `attempt` counts from 0.
[[nodiscard]] rt::Task<bool> free_space_for_metadata(rt::Loop* loop, DataDirectory* directory,
                                                     std::optional<rt::IoError> error, int attempt);

}  // namespace moldau::storage
