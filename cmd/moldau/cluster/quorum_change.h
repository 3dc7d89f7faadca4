// moldau quorum add|remove|upgrade: changes of the quorum's voters while the cluster serves.
#pragma once

#include "cmd/moldau/common/client_options.h"

namespace moldau::cmd {

void add_quorum_changes(CLI::App& quorum, Action& action);

}  // namespace moldau::cmd
