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
#include "cmd/moldau/moves/move_throttle.h"
#include "cmd/moldau/usage/value_checks.h"
#include "survey/units.h"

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
    if (std::ranges::count(partition.isr, partition.replicas.front()) > 0) {
      ids.push_back(partition.id);
    }
  }
  return ids;
}

rt::Task<ClientResult<void>> elect_leaders(client::Cluster* cluster, const MovePlan* plan,
                                           bool all) {
  std::vector<base::TopicPartition> ids = wrongly_led(CO_TRY(co_await read_placement(cluster)));
  std::erase_if(ids, [&](const base::TopicPartition& id) {
    return !all && !std::ranges::binary_search(*plan, id, {}, &PartitionMove::id);
  });
  ReassignmentAdmin admin(cluster);
  co_return all_accepted(co_await admin.elect_leaders(std::move(ids)), "elections");
}

}  // namespace

// A reassignment also disappears when somebody cancels it, so the replicas are compared.
rt::Task<ClientResult<void>> confirm_moves(client::Cluster* cluster, const MovePlan* plan) {
  std::map<base::TopicName, std::map<std::size_t, BrokerIds>> wanted;
  for (const PartitionMove& move : *plan) {
    wanted[move.id.topic][static_cast<std::size_t>(move.id.partition.value())] = move.to;
  }
  std::vector<base::TopicName> names;
  for (const auto& [name, partitions] : wanted) names.push_back(name);
  client::Admin admin(*cluster);
  const bool arrived = co_await admin.await_metadata(names, [&wanted](const auto& topic) {
    return std::ranges::all_of(topic.partitions, [&](const auto& partition) {
      const auto& moved = wanted[topic.name.value_or(base::TopicName())];
      const auto move = moved.find(static_cast<std::size_t>(partition.partition_index.value()));
      return move == moved.end() || move->second == partition.replica_nodes;
    });
  });
  if (arrived) co_return {};
  co_return client::fail(wire::ErrorCode::kNoReassignmentInProgress,
                         "the moves have ended, but not all replicas are where the plan has them: "
                         "somebody has cancelled or changed a move");
}

rt::Task<ClientResult<void>> execute_plan(client::Cluster* cluster, const MovePlan* plan,
                                          const MoveRequest* request, rt::StopToken interrupted) {
  const bool throttled = request->throttle > 0;
  if (throttled) {
    if (const auto set = co_await set_move_throttle(cluster, plan, request->throttle); !set) {
      static_cast<void>(co_await remove_move_throttle(cluster));
      co_return set;
    }
  }
  std::vector<client::Reassignment> reassignments;
  for (const PartitionMove& move : *plan) reassignments.push_back({move.id, move.to});
  ReassignmentAdmin admin(cluster);
  // The moves that were accepted are waited for even when others were rejected.
  const auto accepted = all_accepted(co_await admin.alter(std::move(reassignments)), "moves");
  if (const auto waited = co_await wait_for_moves(cluster, interrupted); !waited) {
    print_moves_go_on();
    co_return waited;
  }
  // First, so that every broker has seen the throttle that is removed next.
  const auto confirmed = accepted ? co_await confirm_moves(cluster, plan) : accepted;
  if (throttled) CO_TRY(co_await remove_move_throttle(cluster));
  CO_TRY(confirmed);
  co_return co_await elect_leaders(cluster, plan, request->elect_all_leaders);
}

rt::Task<int> run_moves(client::Cluster* cluster, MoveRequest request, rt::StopToken interrupted) {
  const auto ongoing = co_await read_ongoing_moves(cluster);
  if (!ongoing) co_return failed(ongoing.error());
  if (!ongoing->empty()) {
    print_error("partitions are moving already, so no new plan can be made");
    print_moves_go_on();
    co_return kExitFailed;
  }
  const auto placement = co_await read_placement(cluster);
  if (!placement) co_return failed(placement.error());
  const auto plan = request.plan(*placement);
  if (!plan) {
    print_error(plan.error());
    co_return kExitFailed;
  }
  const std::size_t elections = request.elect_all_leaders ? wrongly_led(*placement).size() : 0;
  const bool needed = !plan->empty() || elections > 0;
  if (!request.json) print_move_plan(*placement, *plan, elections);
  const base::Instant began = cluster->loop().now();
  ClientResult<void> result;
  if (request.execute && needed) {
    result = co_await execute_plan(cluster, &*plan, &request, interrupted);
  }
  if (const auto whole = co_await check_hidden_work(cluster, request.hidden); !whole) {
    if (request.execute && result) {
      result = whole;
    } else {
      print_error(whole.error().message);
    }
  }
  if (request.json) {
    print_json(move_plan_document(*plan, request.execute && result));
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
