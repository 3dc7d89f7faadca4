// What the system knows of this process. It may take a while (the allocator looks through its free
// memory): not on a loop.
#pragma once

#include "rt/process_stats.h"

namespace moldau::io {

[[nodiscard]] rt::ProcessStats process_stats();

}  // namespace moldau::io
