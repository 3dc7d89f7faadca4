// Moves for commands that must leave no partition out and refuse no write: they plan again until
// nothing is left, and can be run again after an interruption.
#pragma once

#include "cmd/moldau/moves/move_run.h"

namespace moldau::cmd {

// With `execute` it first waits for the moves that are under way. A preview counts them as done,
// and so does any plan while balancing is on, since the controller begins move after move.
[[nodiscard]] rt::Task<client::ClientResult<PlannedMoves>> plan_at_rest(client::Cluster* cluster,
                                                                        const MoveRequest* request,
                                                                        rt::StopToken interrupted);

// Carries out `planned`, and then the plans for topics that were created meanwhile. Returns the
// placement that needed no move.
[[nodiscard]] rt::Task<client::ClientResult<Placement>> move_in_rounds(client::Cluster* cluster,
                                                                       const MoveRequest* request,
                                                                       PlannedMoves planned,
                                                                       rt::StopToken interrupted);

}  // namespace moldau::cmd
