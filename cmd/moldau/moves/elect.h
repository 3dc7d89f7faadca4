// moldau cluster elect: gives each partition without a leader to the replica with the newest log.
#pragma once

#include "cmd/moldau/common/client_options.h"

namespace moldau::cmd {

void add_elect_command(CLI::App& cluster, ClientOptions& client, Action& action);

}  // namespace moldau::cmd
