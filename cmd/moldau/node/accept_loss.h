// moldau storage accept-loss: lets a waiting majority with restored voters elect a leader.
#pragma once

#include "cmd/moldau/command.h"

namespace moldau::cmd {

void add_accept_loss(CLI::App& storage, Action& action);

}  // namespace moldau::cmd
