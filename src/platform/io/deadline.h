// exit_after() ends the process when a stop hangs, as on a disk that does not answer. It waits on a
// thread of its own, since a loop may be what hangs. Any thread.
#pragma once

#include <string>

#include "base/time.h"

namespace moldau::io {

// Unless the process has ended before: writes `last_line` to standard error and exits with `code`,
// without running destructors.
void exit_after(base::Duration time, std::string last_line, int code);

}  // namespace moldau::io
