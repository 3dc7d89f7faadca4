// Background work that shall not take all of a disk waits here after each piece. The loop's thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>

#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::storage::internal {

// As long as `bytes` take at `bytes_per_second`, where no limit is a rate of 0 or less; until
// `gives_up`, or `token`, says so. A new rate acts at the next step, also on what was moved under
// the old one.
[[nodiscard]] rt::Task<> pace(rt::Loop& loop, const std::atomic<double>& bytes_per_second,
                              std::size_t bytes, rt::StopToken token,
                              std::function<bool()> gives_up);

}  // namespace moldau::storage::internal
