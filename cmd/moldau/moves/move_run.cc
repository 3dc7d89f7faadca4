#include "cmd/moldau/moves/move_run.h"

#include <algorithm>
#include <iostream>
#include <map>

#include <fmt/core.h>

#include "base/result.h"
#include "client/admin.h"
#include "client/reassignment_admin.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/moves/cluster_placement.h"
#include "cmd/moldau/moves/move_output.h"
#include "cmd/moldau/moves/move_progress.h"
#include "cmd/moldau/moves/move_rounds.h"
#include "cmd/moldau/moves/move_throttle.h"
#include "cmd/moldau/moves/setting_steps.h"
#include "cmd/moldau/usage/value_checks.h"
#include "metadata/metadata_version.h"
#include "metadata/reserved_topics.h"
#include "survey/units.h"
#include "wire/incremental_alter_configs_request.h"
#include "wire/incremental_alter_configs_response.h"

namespace moldau::cmd {
namespace {

using client::ClientResult;
using client::ReassignmentAdmin;

// Prints each rejected partition, and fails if there is one.
ClientResult<void> all_accepted(const ReassignmentAdmin::Rejected& rejected, const char* what) {
  if (!rejected) return std::unexpected(rejected.error());
  if (rejected->empty()) return {};
  for (const client::PartitionError& one : *rejected) print_error(one.error.message);
  return client::fail(rejected->front().error.code,
                      fmt::format("the controller rejected {} of the {}", rejected->size(), what));
}

// The partitions whose leader is not the first replica, although that replica is in sync.
std::vector<base::TopicPartition> wrongly_led(const Placement& placement) {
  std::vector<base::TopicPartition> ids;
  for (const PlacedPartition& partition : placement.partitions) {
    if (partition.replicas.empty() || partition.leader == partition.replicas.front()) continue;
    if (!partition.moving() && std::ranges::count(partition.isr, partition.replicas.front()) > 0) {
      ids.push_back(partition.id);
    }
  }
  return ids;
}

rt::Task<ClientResult<void>> elect_leaders(client::Cluster* cluster, const MovePlan* plan,
                                           bool all) {
  const PlanInput input = CO_TRY(co_await read_plan_input(cluster));
  std::vector<base::TopicPartition> ids = wrongly_led(input.placement);
  std::erase_if(ids, [&](const base::TopicPartition& id) {
    return !all && !std::ranges::binary_search(*plan, id, {}, &PartitionMove::id);
  });
  ReassignmentAdmin admin(cluster);
  auto rejected = co_await admin.elect_leaders(std::move(ids));
  if (rejected && input.balancing()) {
    // A move of the controller has begun meanwhile, and its first replica is still copying.
    std::erase_if(*rejected, [](const client::PartitionError& one) {
      return one.error.code == wire::ErrorCode::kPreferredLeaderNotAvailable;
    });
  }
  co_return all_accepted(rejected, "elections");
}

// Whether the move is neither undone nor still running, so that another has followed it.
bool was_moved_on(const PartitionMove& move, const BrokerIds& replicas) {
  BrokerIds both = move.added();
  if (both.empty() && move.from.size() == move.to.size()) return replicas != move.from;
  both.insert(both.end(), move.from.begin(), move.from.end());
  return !std::ranges::is_permutation(replicas, move.from) &&
         (both.size() == move.to.size() || !std::ranges::is_permutation(replicas, both));
}

// Apache Kafka before 4.3 would store the setting, and ignore it.
rt::Task<ClientResult<bool>> has_cordons(client::Cluster* cluster) {
  client::Admin admin(*cluster);
  for (const client::FeatureLevel& feature : CO_TRY(co_await admin.features())) {
    if (feature.name != metadata::kMetadataVersionFeature) continue;
    // A level that this release does not know is a later one.
    const auto version = metadata::MetadataVersion::from_level(feature.finalized);
    co_return version ? version->cordoned_log_dirs()
                      : feature.finalized > metadata::supported_range(feature.name).max;
  }
  co_return false;
}

rt::Task<ClientResult<void>> set_through_any_broker(client::Cluster* cluster, SettingStep step) {
  wire::IncrementalAlterConfigsRequest request;
  request.resources.push_back(
      {.resource_type = std::to_underlying(step.kind),
       .resource_name = step.name,
       .configs = {{.name = step.change.name, .value = step.change.value}}});
  const auto response = CO_TRY(co_await cluster->call_any<wire::IncrementalAlterConfigsResponse>(
      std::move(request), cluster->default_deadline()));
  for (const auto& result : response.responses) {
    if (result.error_code == wire::ErrorCode::kNone) continue;
    co_return client::fail(result.error_code,
                           result.error_message.value_or(wire::to_string(result.error_code)));
  }
  co_return {};
}

rt::Task<ClientResult<void>> execute_request(client::Cluster* cluster, const PlannedMoves* planned,
                                             const MoveRequest* request,
                                             rt::StopToken interrupted) {
  const std::string no_cordon = CO_TRY(co_await cordon_emptied(cluster, &planned->input, request));
  if (request->elect_all_leaders || !planned->with_running().empty()) {
    CO_TRY(co_await execute_plan(cluster, planned, request, interrupted));
  }
  if (request->emptied.empty()) co_return {};
  // The brokers may have got a replica between the plan and their cordons.
  PlannedMoves rest = CO_TRY(co_await make_plan(cluster, request));
  CO_TRY(co_await move_in_rounds(cluster, request, std::move(rest), interrupted));
  if (no_cordon.empty()) co_return {};
  co_return client::fail(wire::ErrorCode::kUnsupportedVersion,
                         "the replicas have moved, but new ones can arrive: " + no_cordon +
                             "; or unregister the broker: moldau cluster remove NODE --execute");
}

}  // namespace

PlanResult as_plan(std::expected<MovePlan, std::string> moves) {
  if (!moves) return std::unexpected(moves.error());
  return balance::Plan{.moves = std::move(*moves)};
}

MovePlan PlannedMoves::with_running() const {
  MovePlan moves = plan.moves;
  for (const PlacedPartition& one : input.placement.partitions) {
    if (!one.moving() || std::ranges::binary_search(plan.moves, one.id, {}, &PartitionMove::id) ||
        std::ranges::count(plan.cancels, one.id, &balance::Cancel::id) > 0) {
      continue;
    }
    moves.push_back({.id = one.id, .from = one.replicas, .to = one.target(), .bytes = one.bytes});
    for (const base::BrokerId id : one.adding) std::erase(moves.back().from, id);
  }
  std::ranges::sort(moves, {}, &PartitionMove::id);
  return moves;
}

rt::Task<ClientResult<PlannedMoves>> make_plan(client::Cluster* cluster,
                                               const MoveRequest* request) {
  PlanInput input = CO_TRY(co_await read_plan_input(cluster));
  PlanResult plan = request->plan(input);
  if (!plan) co_return client::fail(wire::ErrorCode::kInvalidReplicaAssignment, plan.error());
  co_return PlannedMoves{.input = std::move(input), .plan = std::move(*plan)};
}

rt::Task<ClientResult<std::string>> cordon_emptied(client::Cluster* cluster, const PlanInput* input,
                                                   const MoveRequest* request) {
  if (request->emptied.empty()) co_return "";
  if (!CO_TRY(co_await has_cordons(cluster))) {
    co_return "a cordon needs metadata.version 4.3; run moldau cluster features upgrade, and "
        "this command again";
  }
  std::string why_not;
  for (const PlacementBroker& broker : input->placement.brokers) {
    if (std::ranges::count(request->emptied, broker.id) == 0) continue;
    SettingStep step{.name = broker_list({broker.id}), .change = {"cordoned.log.dirs", "*"}};
    const auto set = co_await (broker.down_for ? set_through_any_broker(cluster, step)
                                               : apply_steps(cluster, SettingSteps(1, step)));
    const wire::ErrorCode code = set ? wire::ErrorCode::kNone : set.error().code;
    if (code == wire::ErrorCode::kBrokerIdNotRegistered) continue;
    if (code == wire::ErrorCode::kClusterAuthorizationFailed) {
      if (!broker.disks.empty() && !broker.available) continue;  // somebody has cordoned it
      co_return client::fail(
          code, fmt::format("broker {} would not stay empty without a cordon: ask a user with "
                            "ALTER_CONFIGS on the cluster to run: {}",
                            step.name, step.command()));
    }
    if (!set && !broker.down_for) co_return std::unexpected(set.error());
    step.change.value.reset();
    if (!set) {
      why_not = fmt::format(
          "broker {} is down, and no other takes its cordon ({}); start it, and "
          "run this command again",
          step.name, set.error().message);
    } else {
      (request->json ? std::cerr : std::cout)
          << "Broker " << step.name << " is cordoned. To undo that: " << step.command() << "\n"
          << std::flush;
    }
  }
  co_return why_not;
}

// A reassignment also disappears when somebody cancels it, so the replicas are compared.
rt::Task<ClientResult<void>> confirm_moves(client::Cluster* cluster, const MovePlan* plan,
                                           bool balancing) {
  std::map<base::TopicName, std::map<std::size_t, const PartitionMove*>> wanted;
  for (const PartitionMove& move : *plan) {
    wanted[move.id.topic][static_cast<std::size_t>(move.id.partition.value())] = &move;
  }
  std::vector<base::TopicName> names;
  for (const auto& [name, partitions] : wanted) names.push_back(name);
  client::Admin admin(*cluster);
  const bool arrived = co_await admin.await_metadata(names, [&](const auto& topic) {
    return std::ranges::all_of(topic.partitions, [&](const auto& partition) {
      const auto& moved = wanted[topic.name.value_or(base::TopicName())];
      const auto move = moved.find(static_cast<std::size_t>(partition.partition_index.value()));
      if (move == moved.end() || move->second->to == partition.replica_nodes) return true;
      // The controller lets internal topics grow at any time.
      const bool may_move_on =
          balancing || metadata::reserved_row(move->second->id.topic.view()) != nullptr;
      return may_move_on && was_moved_on(*move->second, partition.replica_nodes);
    });
  });
  if (arrived) co_return {};
  co_return client::fail(
      wire::ErrorCode::kNoReassignmentInProgress,
      fmt::format("the moves have ended, but not all replicas are where the plan has them: "
                  "somebody has cancelled or changed a move{}",
                  balancing ? "; balancing cancels one whose target is dead or full" : ""));
}

rt::Task<ClientResult<void>> execute_plan(client::Cluster* cluster, const PlannedMoves* planned,
                                          const MoveRequest* request, rt::StopToken interrupted) {
  const MovePlan moves = planned->with_running();
  const bool balancing = planned->input.balancing();
  if (moves.empty()) co_return co_await elect_leaders(cluster, &moves, request->elect_all_leaders);
  const bool throttled = request->throttle > 0;
  if (throttled) {
    if (const auto set = co_await set_move_throttle(cluster, &moves, request->throttle); !set) {
      static_cast<void>(co_await remove_move_throttle(cluster));
      co_return set;
    }
  }
  std::vector<client::Reassignment> reassignments;
  // Stale metadata can show a move of the controller as a further replica.
  bool keep_factor = balancing;
  for (const PartitionMove& move : planned->plan.moves) {
    reassignments.push_back({move.id, move.to});
    keep_factor = keep_factor && move.from.size() == move.to.size();
  }
  ReassignmentAdmin admin(cluster);
  // The moves that were accepted are waited for even when others were rejected.
  const auto accepted =
      all_accepted(co_await admin.alter(std::move(reassignments), keep_factor), "moves");
  const auto waited = co_await wait_for_moves(cluster, interrupted, balancing ? &moves : nullptr);
  if (!waited) {
    print_moves_go_on();
    co_return waited;
  }
  // First, so that every broker has seen the throttle that is removed next.
  const auto confirmed = accepted ? co_await confirm_moves(cluster, &moves, balancing) : accepted;
  if (throttled) CO_TRY(co_await remove_move_throttle(cluster));
  CO_TRY(confirmed);
  co_return co_await elect_leaders(cluster, &moves, request->elect_all_leaders);
}

rt::Task<int> run_moves(client::Cluster* cluster, MoveRequest request, rt::StopToken interrupted) {
  const auto planned = co_await make_plan(cluster, &request);
  if (!planned) co_return failed(planned.error());
  const Placement& placement = planned->input.placement;
  const std::size_t elections = request.elect_all_leaders ? wrongly_led(placement).size() : 0;
  const bool needed = !planned->plan.moves.empty() || elections > 0;
  if (!request.json) print_move_plan(placement, planned->plan, elections);
  const base::Instant began = cluster->loop().now();
  ClientResult<void> result;
  if (request.execute) result = co_await execute_request(cluster, &*planned, &request, interrupted);
  if (const auto whole = co_await check_hidden_work(cluster, request.hidden); !whole) {
    if (request.execute && result) {
      result = whole;
    } else if (result || result.error().message != whole.error().message) {
      print_error(whole.error().message);
    }
  }
  for (const balance::Obstacle& obstacle : planned->plan.obstacles) {
    if (obstacle.goal != balance::Reason::kDrain || !result) continue;
    result =
        client::fail(wire::ErrorCode::kLeaderNotAvailable, obstacle.what + "; " + obstacle.fix);
  }
  if (request.json) {
    print_json(move_plan_document(planned->plan, request.execute && result));
  } else if (needed && !request.execute) {
    std::cout << "Nothing was changed. " << request.how_to_execute << "\n";
  } else if (needed && result) {
    std::cout << "Done in " << human_duration(cluster->loop().now() - began) << ".\n";
  }
  co_return result ? kExitDone : failed(result.error());
}

CLI::Option* add_throttle_option(CLI::App& command, std::int64_t& bytes_per_second) {
  const auto in_bytes = [](std::string text) {
    if (text.ends_with("/s")) text.resize(text.size() - 2);
    return survey::plain_value("bytes", text);
  };
  return command
      .add_option("--throttle", bytes_per_second,
                  "Bytes a second that a broker may copy, such as 50MB; removed at the end")
      ->type_name("SIZE")
      ->transform(in_bytes)
      ->check(above_zero());
}

}  // namespace moldau::cmd
