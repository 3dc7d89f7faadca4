// moldau cluster replicate|rebalance|drain|remove|moves.
#include <algorithm>
#include <iostream>
#include <memory>
#include <utility>

#include <fmt/core.h>

#include "base/result.h"
#include "client/reassignment_admin.h"
#include "client/settings_admin.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/moves/elect.h"
#include "cmd/moldau/moves/move_output.h"
#include "cmd/moldau/moves/move_progress.h"
#include "cmd/moldau/moves/move_run.h"
#include "cmd/moldau/moves/move_throttle.h"
#include "cmd/moldau/moves/remove_node.h"
#include "cmd/moldau/moves/replicate.h"
#include "cmd/moldau/usage/value_checks.h"
#include "config/balance_settings.h"
#include "config/replication_floor.h"
#include "survey/finding.h"

namespace moldau::cmd {
namespace {

struct MoveOptions {
  const ClientOptions* client = nullptr;  // those of `moldau cluster`
  std::vector<std::int32_t> brokers;      // to drain, or to exclude from a rebalance
  std::int32_t node = -1;                 // to remove
  std::int32_t factor = config::kSafeReplicas;
  std::int64_t throttle = 0;
  bool execute = false;
  bool regions = false;
  bool wait = false;
  bool cancel = false;

  [[nodiscard]] MoveRequest request() const {
    return {.execute = execute, .throttle = throttle, .json = client->json};
  }
};

std::expected<std::set<base::BrokerId>, std::string> known_brokers(
    const Placement& placement, const std::vector<std::int32_t>& numbers) {
  BrokerIds all;
  for (const PlacementBroker& broker : placement.brokers) all.push_back(broker.id);
  const std::set<base::BrokerId> ids(numbers.begin(), numbers.end());
  for (const base::BrokerId id : ids) {
    if (std::ranges::count(all, id) > 0) continue;
    return std::unexpected(
        fmt::format("there is no broker {}; the cluster has {}", id.value(), broker_list(all)));
  }
  return ids;
}

PlanResult plan_whole_cluster(PlanInput input, const MoveOptions& options) {
  const auto excluded = TRY(known_brokers(input.placement, options.brokers));
  for (PlacementBroker& broker : input.placement.brokers) {
    broker.excluded = excluded.contains(broker.id);
  }
  input.settings.regions = options.regions;
  if (input.settings.automatic && !excluded.empty()) {
    print_error("balancing is on, and may undo what --exclude achieves");
  }
  balance::Plan plan = balance::plan_rebalance(input.placement, input.settings);
  if (input.has_disk_limit) return plan;
  // This is also the preview for somebody who is about to turn balancing on.
  input.settings.disk_percent = config::resolve_balance({}).disk_percent;
  const balance::Plan limited = balance::plan_rebalance(input.placement, input.settings);
  if (!std::ranges::equal(plan.moves, limited.moves, {}, &PartitionMove::to, &PartitionMove::to)) {
    print_error(fmt::format(
        "a disk is, or would be, near or over {0} % full, so balancing would plan otherwise; to "
        "keep that limit here too: moldau config set broker all moldau.balance.disk.percent={0}",
        input.settings.disk_percent));
  }
  return plan;
}

rt::Task<int> rebalance_cluster(client::Cluster* cluster, const MoveOptions* options,
                                rt::StopToken interrupted) {
  MoveRequest request = options->request();
  request.elect_all_leaders = true;
  bool moving_by_hand = false;
  client::SettingsAdmin admin(*cluster);
  const auto settings = co_await admin.describe_one(client::ConfigResource::kBroker, "");
  BrokerIds silent;
  request.plan = [options, &moving_by_hand, &silent, &settings](const PlanInput& input) {
    for (const PlacementBroker& broker : input.placement.brokers) {
      if (!broker.down_for && broker.disks.empty()) silent.push_back(broker.id);
    }
    if (input.settings.automatic && !settings) {
      print_error(
          "this plan assumes the default disk limit and no excluded topics, because the "
          "settings of balancing cannot be read: " +
          settings.error().message);
    }
    moving_by_hand = !input.balancing() &&
                     std::ranges::any_of(input.placement.partitions, &PlacedPartition::moving);
    return plan_whole_cluster(input, *options);
  };
  // The other topics can be balanced all the same.
  const HiddenWork any{.is_needed = [](const auto&) { return true; }, .state = "of the cluster"};
  if (const auto whole = co_await check_hidden_work(cluster, any); !whole) {
    print_error(whole.error().message);
  }
  const int code = co_await run_moves(cluster, std::move(request), interrupted);
  if (!silent.empty()) {
    print_error("the plan leaves out broker " + broker_list(silent) +
                ", which has not described its log directories; `moldau check` may say why");
    if (options->execute) co_return kExitFailed;
  }
  if (code != kExitDone || options->execute || !moving_by_hand) co_return code;
  // Scripts tell by this exit code that the moves of an earlier command have not ended.
  print_error("partitions are moving already, so this plan holds only if those moves end");
  print_moves_go_on();
  co_return kExitFailed;
}

// A partition without a leader stays, and keeps no other from moving.
PlanResult plan_what_can_leave(PlanInput input, const std::set<base::BrokerId>& leaving) {
  std::vector<std::string> stuck;
  BrokerIds holders;
  std::erase_if(input.placement.partitions, [&](const PlacedPartition& one) {
    if (one.leader != base::kNoBroker || one.moving() ||
        std::ranges::find_first_of(one.replicas, leaving) == one.replicas.end()) {
      return false;
    }
    if (stuck.empty()) holders = one.replicas;
    stuck.push_back(one.id.to_string());
    return true;
  });
  balance::Plan plan = TRY(as_plan(balance::plan_drain(input.placement, leaving, input.settings)));
  if (stuck.empty()) return plan;
  plan.obstacles.push_back(
      {.goal = balance::Reason::kDrain,
       .what =
           fmt::format("{} {} no leader, so the drain leaves {} in place", survey::some_of(stuck),
                       stuck.size() == 1 ? "has" : "have", stuck.size() == 1 ? "it" : "them"),
       .fix = fmt::format("start one of the brokers of {} ({}), and run the command again",
                          stuck.front(), broker_list(holders))});
  return plan;
}

rt::Task<int> drain_brokers(client::Cluster* cluster, const MoveOptions* options,
                            rt::StopToken interrupted) {
  MoveRequest request = options->request();
  request.plan = [options](const PlanInput& input) -> PlanResult {
    const auto leaving = TRY(known_brokers(input.placement, options->brokers));
    return plan_what_can_leave(input, leaving);
  };
  request.emptied = BrokerIds(options->brokers.begin(), options->brokers.end());
  request.hidden = hidden_replicas_on(request.emptied);
  const int code = co_await run_moves(cluster, std::move(request), interrupted);
  if (code == kExitDone && options->execute && !options->client->json) {
    std::cout << "A drained broker stays a member. To unregister it: "
                 "moldau cluster remove NODE --execute\n";
  }
  co_return code;
}

rt::Task<int> replicate_topics(client::Cluster* cluster, const MoveOptions* options,
                               rt::StopToken interrupted) {
  co_return co_await replicate_cluster(cluster, options->request(),
                                       static_cast<std::size_t>(options->factor), interrupted);
}

rt::Task<int> remove_named_node(client::Cluster* cluster, const MoveOptions* options,
                                rt::StopToken interrupted) {
  co_return co_await remove_node(cluster, options->request(), base::BrokerId(options->node),
                                 interrupted);
}

rt::Task<client::ClientResult<void>> cancel_moves(client::Cluster* cluster, MovePlan moves) {
  std::vector<client::Reassignment> cancels;
  for (const PartitionMove& move : moves) cancels.push_back({.partition = move.id});
  client::ReassignmentAdmin admin(cluster);
  const auto rejected = CO_TRY(co_await admin.alter(std::move(cancels)));
  for (const client::PartitionError& one : rejected) print_error(one.error.message);
  if (rejected.empty()) co_return {};
  co_return client::fail(rejected.front().error.code, "not all moves could be cancelled");
}

rt::Task<client::ClientResult<void>> manage_moves(client::Cluster* cluster,
                                                  const MoveOptions* options,
                                                  rt::StopToken interrupted) {
  auto ongoing = CO_TRY(co_await read_ongoing_moves(cluster));
  if (!ongoing.empty()) {
    // The moves can be listed and cancelled without this.
    if (const auto input = co_await read_plan_input(cluster)) {
      auto awaited = awaited_by_moves(input->placement);
      for (OngoingMove& one : ongoing) one.waits_for = awaited[one.move.id];
    }
  }
  print_ongoing_moves(ongoing, options->client->json);
  MovePlan moves;
  for (const OngoingMove& one : ongoing) moves.push_back(one.move);
  if (options->throttle > 0) CO_TRY(co_await set_move_throttle(cluster, &moves, options->throttle));
  if (!options->cancel && !options->wait) co_return {};
  if (options->cancel) {
    CO_TRY(co_await cancel_moves(cluster, moves));
  } else if (const auto waited = co_await wait_for_moves(cluster, interrupted); !waited) {
    print_moves_go_on();
    co_return waited;
  }
  CO_TRY(co_await remove_move_throttle(cluster));
  if (!options->client->json && !moves.empty()) {
    std::cout << (options->cancel ? "These moves are cancelled.\n" : "These moves have ended.\n");
  }
  co_return {};
}

rt::Task<int> show_moves(client::Cluster* cluster, const MoveOptions* options,
                         rt::StopToken interrupted) {
  const auto result = co_await manage_moves(cluster, options, interrupted);
  co_return result ? kExitDone : failed(result.error());
}

void add_execute_options(CLI::App& command, MoveOptions& options) {
  CLI::Option* execute = command.add_flag(
      "--execute", options.execute, "Move the partitions and wait; without it the plan is shown");
  command.add_flag("--dry-run")
      ->description("Only show the plan, as without --execute")
      ->excludes(execute);
  add_throttle_option(command, options.throttle);
}

}  // namespace

void add_move_commands(CLI::App& cluster, ClientOptions& client, Action& action) {
  auto options = std::make_shared<MoveOptions>(MoveOptions{.client = &client});
  const auto add = [&](const char* name, const char* help, InterruptibleTask<MoveOptions> task) {
    CLI::App* command = cluster.add_subcommand(name, help);
    client.add_to(*command);
    command->callback([options, task, &action] {
      action = [options, task] { return with_cluster(*options->client, options.get(), task); };
    });
    return command;
  };

  CLI::App* command = add("replicate", "Give all topics safe replication, also those created later",
                          &replicate_topics);
  command->add_option("-r,--replication-factor", options->factor, "Fewest replicas of a topic")
      ->capture_default_str()
      ->check(CLI::Range(config::kSafeReplicas, INT16_MAX).description(""));
  add_execute_options(*command, *options);
  command->footer("Example:\n  moldau cluster replicate --execute --throttle 50MB");

  command = add("rebalance", "Spread replicas, bytes and leaders evenly over the brokers",
                &rebalance_cluster);
  command->add_flag("--regions", options->regions,
                    "Spread over regions even where a rack could then not be lost");
  command->add_option("--exclude", options->brokers, "Brokers that neither give nor get replicas")
      ->delimiter(',')
      ->check(zero_or_more());
  add_execute_options(*command, *options);
  command->footer(
      "Examples:\n"
      "  moldau cluster rebalance\n"
      "  moldau cluster rebalance --execute --throttle 50MB");

  command = add("drain", "Move all replicas off brokers, and keep them empty", &drain_brokers);
  command->add_option("node", options->brokers, "Ids of the brokers")
      ->required()
      ->delimiter(',')
      ->check(zero_or_more());
  add_execute_options(*command, *options);
  command->footer("Example:\n  moldau cluster drain 3 --execute --throttle 50MB");

  command = add("remove", "Drain a node, remove it from the quorum and unregister it",
                &remove_named_node);
  command->add_option("node", options->node, "Id of the node, which may be running or down")
      ->required()
      ->check(zero_or_more());
  add_execute_options(*command, *options);
  command->footer("Example:\n  moldau cluster remove 4 --execute --throttle 50MB");

  command = add("moves", "Show, follow, throttle or cancel the partitions that move", &show_moves);
  CLI::Option* wait = command->add_flag("--wait", options->wait,
                                        "Show progress until the end, then remove the throttle");
  CLI::Option* throttle = add_throttle_option(*command, options->throttle)->needs(wait);
  command
      ->add_flag("--cancel", options->cancel,
                 "Give the partitions their old replicas back, and remove the throttle")
      ->excludes(wait)
      ->excludes(throttle);
  command->footer(
      "Examples:\n"
      "  moldau cluster moves\n"
      "  moldau cluster moves --wait --throttle 200MB\n"
      "  moldau cluster moves --cancel");

  add_elect_command(cluster, client, action);
}

}  // namespace moldau::cmd
