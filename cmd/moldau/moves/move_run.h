// What the commands that move partitions share: make a plan, show it, carry it out.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <string>

#include "client/cluster.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/moves/cluster_placement.h"
#include "cmd/moldau/moves/plan_input.h"

namespace moldau::cmd {

using PlanResult = std::expected<balance::Plan, std::string>;
[[nodiscard]] PlanResult as_plan(std::expected<MovePlan, std::string> moves);

struct MoveRequest {
  std::function<PlanResult(const PlanInput&)> plan;
  bool execute = false;
  // Also for partitions that the plan does not move.
  bool elect_all_leaders = false;
  std::int64_t throttle = 0;  // bytes a second; 0: none
  bool json = false;
  std::string how_to_execute = "Add --execute to do it.";
  HiddenWork hidden{};  // A preview warns of it, and an execution fails after its moves.
  BrokerIds emptied{};  // the brokers that are to keep no replica
};

struct PlannedMoves {
  PlanInput input;
  balance::Plan plan;

  // The planned moves, and the running ones that the plan counts as done.
  [[nodiscard]] MovePlan with_running() const;
};

[[nodiscard]] rt::Task<client::ClientResult<PlannedMoves>> make_plan(client::Cluster* cluster,
                                                                     const MoveRequest* request);

// Cordons the emptied brokers, so that they get no new replicas. Fails if the user lacks the right.
// Returns why the cluster cannot cordon one of them, or an empty text.
[[nodiscard]] rt::Task<client::ClientResult<std::string>> cordon_emptied(
    client::Cluster* cluster, const PlanInput* input, const MoveRequest* request);

// Returns the exit code. Moves go on in the cluster when `interrupted` stops.
[[nodiscard]] rt::Task<int> run_moves(client::Cluster* cluster, MoveRequest request,
                                      rt::StopToken interrupted);

// Starts the moves, waits for them and the running ones, and elects the preferred leaders.
[[nodiscard]] rt::Task<client::ClientResult<void>> execute_plan(client::Cluster* cluster,
                                                                const PlannedMoves* planned,
                                                                const MoveRequest* request,
                                                                rt::StopToken interrupted);
// After the moves have ended: waits until every broker shows the replicas of the plan.
[[nodiscard]] rt::Task<client::ClientResult<void>> confirm_moves(client::Cluster* cluster,
                                                                 const MovePlan* plan,
                                                                 bool balancing);

// --throttle, which takes a size with a unit.
CLI::Option* add_throttle_option(CLI::App& command, std::int64_t& bytes_per_second);

// cluster replicate, rebalance, drain, remove and moves.
void add_move_commands(CLI::App& cluster, ClientOptions& client, Action& action);

}  // namespace moldau::cmd
