#include "cmd/moldau/moves/move_rounds.h"

#include <algorithm>

#include <fmt/core.h>

#include "base/result.h"
#include "client/settings_admin.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/moves/cluster_placement.h"
#include "cmd/moldau/moves/move_output.h"
#include "cmd/moldau/moves/move_progress.h"
#include "cmd/moldau/moves/move_throttle.h"
#include "cmd/moldau/moves/setting_steps.h"
#include "survey/min_isr.h"
#include "wire/api_versions_request.h"
#include "wire/replication_tags.h"
#include "wire/tag_content.h"

namespace moldau::cmd {
namespace {

constexpr int kMoveRoundsMax = 10;
constexpr std::int16_t kApiVersionsWithTags = 3;

// A broker that does not respond is left out: it takes no writes either.
rt::Task<bool> any_broker_counts_added_replicas(client::Cluster* cluster) {
  wire::ApiVersionsRequest request;
  request.client_software_name = "moldau";
  request.client_software_version = MOLDAU_VERSION;
  request.unknown_tags.push_back({.tag = wire::kUncountedTag, .bytes = {}});
  for (const client::BrokerInfo& broker : cluster->brokers()) {
    const auto response = co_await cluster->call_broker<wire::ApiVersionsResponse>(
        broker.id, request, kApiVersionsWithTags);
    if (response && !wire::has_tag(response->unknown_tags, wire::kUncountedTag)) co_return true;
  }
  co_return false;
}

// A partition with fewer replicas than min.insync.replicas takes writes while all are in sync.
// Apache Kafka counts a replica that is being added too, and so would stop
// writes until it has caught up. With such brokers the topic has, during the copy, the minimum that
// was in effect for it.
rt::Task<client::ClientResult<void>> move_without_refusals(client::Cluster* cluster,
                                                           const PlannedMoves* planned,
                                                           const MoveRequest* request,
                                                           rt::StopToken interrupted) {
  std::set<base::TopicName> topics;
  std::map<base::TopicName, std::size_t> fewest;
  for (const PartitionMove& move : planned->plan.moves) {
    topics.insert(move.id.topic);
    std::size_t& replicas = fewest.try_emplace(move.id.topic, move.from.size()).first->second;
    replicas = std::min(replicas, move.from.size());
  }
  const auto min_isrs = CO_TRY(co_await survey::read_min_isrs(cluster, std::move(topics)));
  SettingSteps lower;
  SettingSteps restore;
  for (const auto& [topic, min_isr] : min_isrs) {
    if (min_isr.value <= fewest[topic]) continue;
    lower.push_back(min_isr_step(topic, fewest[topic]));
    restore.push_back(min_isr_step(topic, min_isr.value));
    if (!min_isr.own) restore.back().change.value.reset();
  }
  bool lowers = !lower.empty();
  if (lowers) lowers = co_await any_broker_counts_added_replicas(cluster);
  if (!lowers) co_return co_await execute_plan(cluster, planned, request, interrupted);
  // Beforehand, since a process that is killed says nothing.
  for (const SettingStep& step : restore) {
    print_error("min.insync.replicas is lowered for the copy; if this command is killed, run: " +
                step.command());
  }
  auto result = co_await apply_steps(cluster, lower);
  if (result) result = co_await execute_plan(cluster, planned, request, interrupted);
  // Also after an interruption: a later run cannot know the values.
  if (const auto restored = co_await apply_steps(cluster, restore); !restored) {
    for (const SettingStep& step : restore) {
      print_error("min.insync.replicas may still be lowered for the copy; after the moves, run: " +
                  step.command());
    }
    co_return result ? restored : result;
  }
  if (!result) {
    print_error(
        "min.insync.replicas is restored, so a leader of Apache Kafka may refuse acks=all "
        "writes to these topics until their moves end or are cancelled");
  }
  co_return result;
}

// A partition that has a planned move, or a running one without which the command is not done.
const base::TopicPartition* first_unfinished(const PlannedMoves& planned,
                                             const MoveRequest& request) {
  if (!planned.plan.moves.empty()) return &planned.plan.moves.front().id;
  for (const PlacedPartition& one : planned.input.placement.partitions) {
    if (one.adding.size() > one.removing.size() ||
        std::ranges::find_first_of(one.removing, request.emptied) != one.removing.end()) {
      return &one.id;
    }
  }
  return nullptr;
}

}  // namespace

rt::Task<client::ClientResult<PlannedMoves>> plan_at_rest(client::Cluster* cluster,
                                                          const MoveRequest* request,
                                                          rt::StopToken interrupted) {
  if (!request->execute) {
    const auto whole = co_await check_hidden_work(cluster, request->hidden);
    if (!whole) print_error(whole.error().message);
    co_return co_await make_plan(cluster, request);
  }
  PlannedMoves before;
  before.input = CO_TRY(co_await read_plan_input(cluster));
  const MovePlan moves = before.input.balancing() ? MovePlan() : before.with_running();
  if (!moves.empty()) {
    print_error(
        "waiting for the moves that are under way; `moldau cluster moves` shows or cancels them");
    if (request->throttle > 0)
      CO_TRY(co_await set_move_throttle(cluster, &moves, request->throttle));
    CO_TRY(co_await wait_for_moves(cluster, interrupted));
    CO_TRY(co_await confirm_moves(cluster, &moves, false));
  }
  // An interrupted run has left its throttle, also if its moves have ended since.
  if (request->throttle > 0 || !moves.empty()) CO_TRY(co_await remove_move_throttle(cluster));
  co_return co_await make_plan(cluster, request);
}

rt::Task<client::ClientResult<Placement>> move_in_rounds(client::Cluster* cluster,
                                                         const MoveRequest* request,
                                                         PlannedMoves planned,
                                                         rt::StopToken interrupted) {
  for (int round = 0; const auto* left = first_unfinished(planned, *request); ++round) {
    if (round == kMoveRoundsMax) {
      co_return client::fail(wire::ErrorCode::kReassignmentInProgress,
                             fmt::format("after {} rounds, new partitions such as {} still need to "
                                         "move; pause what creates them, and run the command again",
                                         round, left->to_string()));
    }
    if (round > 0 && !request->json) print_move_plan(planned.input.placement, planned.plan, 0);
    CO_TRY(co_await move_without_refusals(cluster, &planned, request, interrupted));
    planned = CO_TRY(co_await plan_at_rest(cluster, request, interrupted));
  }
  if (interrupted.stop_requested()) co_return std::unexpected(client::Cluster::stopped());
  CO_TRY(co_await check_hidden_work(cluster, request->hidden));
  co_return std::move(planned.input.placement);
}

}  // namespace moldau::cmd
