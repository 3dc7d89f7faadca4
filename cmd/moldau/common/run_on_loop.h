// Runs a command that asks no cluster, on a loop of its own. Only warnings go to its log.
#pragma once

#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"
#include "io/runtime.h"

namespace moldau::cmd {

// The task is made from a loop and the given arguments, and yields the exit code.
template <class Make, class... Arguments>
int run_on_loop(Make make, const Arguments&... arguments) {
  auto runtime = io::Runtime::create(
      {.cores = 1, .disk = io::DiskBackend::kWorkers, .log_level = base::LogLevel::kWarn});
  if (!runtime) {
    print_error(runtime.error().to_string());
    return kExitFailed;
  }
  return (*runtime)->run(make((*runtime)->loop(0), arguments...));
}

}  // namespace moldau::cmd
