// A node ends without its metadata log. So a write for that log which finds no space does not wait
// for the next look at the disk: it frees moldau.reserve, and is tried again. The caller's loop.
#pragma once

#include <optional>

#include "rt/io_error.h"
#include "rt/loop.h"
#include "rt/task.h"
#include "storage/data_directory.h"

namespace moldau::storage {

// True when the write that failed with `error` shall be repeated. `attempt` counts from 0.
[[nodiscard]] rt::Task<bool> free_space_for_metadata(rt::Loop* loop, DataDirectory* directory,
                                                     std::optional<rt::IoError> error, int attempt);

}  // namespace moldau::storage
