#include "cmd/moldau/moves/move_rounds.h"

#include <utility>

#include <fmt/core.h>

#include "base/result.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/moves/cluster_placement.h"
#include "cmd/moldau/moves/move_output.h"
#include "cmd/moldau/moves/move_progress.h"
#include "cmd/moldau/moves/move_throttle.h"

namespace moldau::cmd {
namespace {

constexpr int kMoveRoundsMax = 10;

}  // namespace

rt::Task<client::ClientResult<PlannedMoves>> plan_at_rest(client::Cluster* cluster,
                                                          const MoveRequest* request,
                                                          rt::StopToken interrupted) {
  const auto ongoing = CO_TRY(co_await read_ongoing_moves(cluster));
  if (!ongoing.empty()) {
    if (!request->execute) {
      co_return client::fail(
          wire::ErrorCode::kReassignmentInProgress,
          "partitions are moving already, so no new plan can be made; --execute waits for them");
    }
    print_error(
        "waiting for the moves that are under way; `moldau cluster moves` shows or cancels them");
    MovePlan moves;
    for (const OngoingMove& one : ongoing) moves.push_back(one.move);
    if (request->throttle > 0)
      CO_TRY(co_await set_move_throttle(cluster, &moves, request->throttle));
    CO_TRY(co_await wait_for_moves(cluster, interrupted));
    CO_TRY(co_await confirm_moves(cluster, &moves));
  }
  // An interrupted run has left its throttle, also if its moves have ended since.
  if (request->execute && (request->throttle > 0 || !ongoing.empty())) {
    CO_TRY(co_await remove_move_throttle(cluster));
  }
  Placement placement = CO_TRY(co_await read_placement(cluster));
  auto plan = request->plan(placement);
  if (!plan) co_return client::fail(wire::ErrorCode::kInvalidReplicaAssignment, plan.error());
  co_return PlannedMoves{.placement = std::move(placement), .plan = std::move(*plan)};
}

rt::Task<client::ClientResult<Placement>> move_in_rounds(client::Cluster* cluster,
                                                         const MoveRequest* request,
                                                         PlannedMoves planned,
                                                         rt::StopToken interrupted) {
  for (int round = 0; !planned.plan.empty(); ++round) {
    if (round == kMoveRoundsMax) {
      co_return client::fail(wire::ErrorCode::kReassignmentInProgress,
                             fmt::format("after {} rounds, new partitions such as {} still need to "
                                         "move; pause what creates them, and run the command again",
                                         round, planned.plan.front().id.to_string()));
    }
    if (round > 0 && !request->json) print_move_plan(planned.placement, planned.plan, 0);
    CO_TRY(co_await execute_plan(cluster, &planned.plan, request, interrupted));
    planned = CO_TRY(co_await plan_at_rest(cluster, request, interrupted));
  }
  if (interrupted.stop_requested()) co_return std::unexpected(client::Cluster::stopped());
  co_return std::move(planned.placement);
}

}  // namespace moldau::cmd
