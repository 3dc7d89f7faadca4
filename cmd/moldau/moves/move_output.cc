#include "cmd/moldau/moves/move_output.h"

#include <algorithm>
#include <iostream>
#include <map>

#include <fmt/core.h>

#include "cmd/moldau/common/output.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;

constexpr std::size_t kMoveRowsMax = 100;

struct BrokerShare {
  std::int64_t replicas = 0;
  std::int64_t leaders = 0;
  std::int64_t bytes = 0;
};
using BrokerShares = std::map<base::BrokerId, BrokerShare>;

void add_share(const BrokerIds& replicas, std::int64_t bytes, int sign, BrokerShares* shares) {
  for (const base::BrokerId id : replicas) {
    BrokerShare& share = (*shares)[id];
    share.replicas += sign;
    share.bytes += sign * bytes;
    if (id == replicas.front()) share.leaders += sign;
  }
}

std::string size_text(std::int64_t bytes) { return human_bytes(static_cast<double>(bytes)); }

std::string change_text(const std::string& before, const std::string& after) {
  return before == after ? before : before + " -> " + after;
}

// Of the fullest disk. Which of several disks gets a replica is the broker's choice, so only the
// future of a single disk is known.
std::string disk_use_text(const PlacementBroker& broker, std::int64_t more_bytes) {
  double used = -1;
  for (const balance::Disk& disk : broker.disks) {
    if (disk.total_bytes <= 0) continue;
    const double free = static_cast<double>(disk.free_bytes) -
                        static_cast<double>(broker.disks.size() == 1 ? more_bytes : 0);
    used = std::max({used, 0.0, 100 - 100 * free / static_cast<double>(disk.total_bytes)});
  }
  return used < 0 ? "" : fmt::format("{:.0f}%", used);
}

void print_broker_shares(const Placement& placement, const MovePlan& plan) {
  BrokerShares before;
  for (const PlacedPartition& partition : placement.partitions) {
    add_share(partition.target(), partition.bytes, 1, &before);
  }
  BrokerShares after = before;
  for (const PartitionMove& move : plan) {
    add_share(move.from, move.bytes, -1, &after);
    add_share(move.to, move.bytes, 1, &after);
  }
  Table table({">BROKER", "RACK", ">REPLICAS", ">LEADERS", ">DATA", ">DISK", ""});
  for (const PlacementBroker& broker : placement.brokers) {
    const BrokerShare& now = before[broker.id];
    const BrokerShare& then = after[broker.id];
    table.add({std::to_string(broker.id.value()), broker.rack,
               change_text(std::to_string(now.replicas), std::to_string(then.replicas)),
               change_text(std::to_string(now.leaders), std::to_string(then.leaders)),
               change_text(size_text(now.bytes), size_text(then.bytes)),
               change_text(disk_use_text(broker, 0), disk_use_text(broker, then.bytes - now.bytes)),
               broker.available ? "" : "takes no replicas"});
  }
  table.print();
}

std::vector<std::string> move_row(const PartitionMove& move) {
  return {move.id.topic.value(), std::to_string(move.id.partition.value()), broker_list(move.from),
          broker_list(move.to), size_text(move.bytes_to_copy())};
}

json::object move_document(const PartitionMove& move) {
  const auto ids = [](const BrokerIds& brokers) {
    json::array list;
    for (const base::BrokerId id : brokers) list.emplace_back(id.value());
    return list;
  };
  return {{"topic", move.id.topic.value()},
          {"partition", move.id.partition.value()},
          {"from", ids(move.from)},
          {"to", ids(move.to)},
          {"bytes", move.bytes_to_copy()}};
}

std::int64_t plan_bytes(const MovePlan& plan) {
  std::int64_t bytes = 0;
  for (const PartitionMove& move : plan) bytes += move.bytes_to_copy();
  return bytes;
}

void print_planned_moves(const Placement& placement, const balance::Plan& plan) {
  const MovePlan& moves = plan.moves;
  if (moves.empty()) {
    std::cout << (plan.obstacles.empty() ? "No replica needs to move.\n"
                                         : "No replica can move.\n");
    return;
  }
  Table table({"TOPIC", ">PARTITION", "FROM", "TO", ">COPY", "WHY"});
  for (std::size_t i = 0; i < std::min(moves.size(), kMoveRowsMax); ++i) {
    std::vector<std::string> row = move_row(moves[i]);
    row.emplace_back(to_string(moves[i].reason));
    table.add(std::move(row));
  }
  table.print();
  if (moves.size() > kMoveRowsMax) {
    std::cout << "and " << moves.size() - kMoveRowsMax << " more; --json lists all\n";
  }
  std::cout << "\n";
  print_broker_shares(placement, moves);
  std::cout << fmt::format("\nPartitions to change: {}, with {} to copy.\n", moves.size(),
                           size_text(plan_bytes(moves)));
}

}  // namespace

void print_move_plan(const Placement& placement, const balance::Plan& plan, std::size_t elections) {
  print_planned_moves(placement, plan);
  if (const auto moving = std::ranges::count_if(placement.partitions, &PlacedPartition::moving)) {
    std::cout << "Partitions that are moving already, and count as moved: " << moving << ".\n";
  }
  for (const balance::Cancel& cancel : plan.cancels) {
    std::cout << fmt::format("Balancing cancels the move of {}, because broker {} is {}.\n",
                             cancel.id.to_string(), cancel.target.value(),
                             cancel.reason == balance::Reason::kDead ? "dead" : "full");
  }
  for (const balance::Obstacle& obstacle : plan.obstacles) {
    std::cout << fmt::format("{}: {}.\n  Fix: {}\n", obstacle.passes ? "Waiting" : "Blocked",
                             obstacle.what, obstacle.fix);
  }
  if (elections > 0) {
    std::cout << "Partitions to hand back to their preferred leader: " << elections << ".\n";
  }
  std::cout.flush();
}

json::object move_plan_document(const balance::Plan& plan, bool done) {
  json::array moves;
  for (const PartitionMove& move : plan.moves) {
    json::object document = move_document(move);
    document["why"] = std::string(to_string(move.reason));
    moves.push_back(std::move(document));
  }
  json::array obstacles;
  for (const balance::Obstacle& one : plan.obstacles) {
    obstacles.push_back(json::object{{"goal", std::string(to_string(one.goal))},
                                     {"waiting", one.passes},
                                     {"what", one.what},
                                     {"fix", one.fix}});
  }
  return {{"done", done},
          {"bytes", plan_bytes(plan.moves)},
          {"moves", std::move(moves)},
          {"obstacles", std::move(obstacles)}};
}

void print_ongoing_moves(const std::vector<OngoingMove>& moves, bool as_json) {
  json::array documents;
  Table table({"TOPIC", ">PARTITION", "FROM", "TO", ">COPY", ">LEFT", "WAITS FOR"});
  for (const auto& [move, bytes_left, waits_for] : moves) {
    std::vector<std::string> row = move_row(move);
    row.push_back(size_text(bytes_left));
    row.push_back(waits_for);
    table.add(std::move(row));
    json::object document = move_document(move);
    document["bytes_left"] = bytes_left;
    document["waits_for"] = waits_for;
    documents.push_back(std::move(document));
  }
  if (as_json) {
    print_json(documents);
  } else if (moves.empty()) {
    std::cout << "No partition is moving.\n" << std::flush;
  } else {
    table.print();
  }
}

void print_moves_go_on() {
  print_error(
      "the moves go on in the cluster; `moldau cluster moves --wait` follows them, `moldau cluster "
      "moves --cancel` cancels them, and both remove the throttle");
}

}  // namespace moldau::cmd
