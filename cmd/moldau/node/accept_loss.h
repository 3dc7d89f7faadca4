// Adds the command `moldau storage accept-loss`. It lets voters that were restored from older
// disks, and that wait for the rest of the quorum, elect a leader without the voters that are lost.
#pragma once

#include "cmd/moldau/command.h"

namespace moldau::cmd {

void add_accept_loss(CLI::App& storage, Action& action);

}  // namespace moldau::cmd
