// moldau start --cluster N: runs the nodes of a local cluster as child processes until SIGINT,
// SIGTERM or SIGHUP. A node that ends stays down, so that users can watch a failover; SIGUSR1
// starts it again.
#pragma once

#include "cmd/moldau/node/local_nodes.h"

namespace moldau::cmd {

// Returns the exit code.
[[nodiscard]] int run_local_cluster(LocalClusterOptions options);

}  // namespace moldau::cmd
