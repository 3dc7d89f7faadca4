#include "cmd/moldau/moves/move_output.h"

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

void print_broker_shares(const Placement& placement, const MovePlan& plan) {
  BrokerShares before;
  for (const PlacedPartition& partition : placement.partitions) {
    add_share(partition.replicas, partition.bytes, 1, &before);
  }
  BrokerShares after = before;
  for (const PartitionMove& move : plan) {
    add_share(move.from, move.bytes, -1, &after);
    add_share(move.to, move.bytes, 1, &after);
  }
  Table table({">BROKER", "RACK", ">REPLICAS", ">LEADERS", ">DATA", ""});
  for (const PlacementBroker& broker : placement.brokers) {
    const BrokerShare& now = before[broker.id];
    const BrokerShare& then = after[broker.id];
    table.add({std::to_string(broker.id.value()), broker.rack,
               change_text(std::to_string(now.replicas), std::to_string(then.replicas)),
               change_text(std::to_string(now.leaders), std::to_string(then.leaders)),
               change_text(size_text(now.bytes), size_text(then.bytes)),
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

}  // namespace

void print_move_plan(const Placement& placement, const MovePlan& plan, std::size_t elections) {
  if (plan.empty()) {
    std::cout << "No replica needs to move.\n";
  } else {
    Table table({"TOPIC", ">PARTITION", "FROM", "TO", ">COPY"});
    for (std::size_t i = 0; i < std::min(plan.size(), kMoveRowsMax); ++i) {
      table.add(move_row(plan[i]));
    }
    table.print();
    if (plan.size() > kMoveRowsMax) {
      std::cout << "and " << plan.size() - kMoveRowsMax << " more; --json lists all\n";
    }
    std::cout << "\n";
    print_broker_shares(placement, plan);
    std::cout << fmt::format("\nPartitions to change: {}, with {} to copy.\n", plan.size(),
                             size_text(plan_bytes(plan)));
  }
  if (elections > 0) {
    std::cout << "Partitions to hand back to their preferred leader: " << elections << ".\n";
  }
  std::cout.flush();
}

json::object move_plan_document(const MovePlan& plan, bool done) {
  json::array moves;
  for (const PartitionMove& move : plan) moves.push_back(move_document(move));
  return {{"done", done}, {"bytes", plan_bytes(plan)}, {"moves", std::move(moves)}};
}

void print_ongoing_moves(const std::vector<OngoingMove>& moves, bool as_json) {
  json::array documents;
  Table table({"TOPIC", ">PARTITION", "FROM", "TO", ">COPY", ">LEFT"});
  for (const auto& [move, bytes_left] : moves) {
    std::vector<std::string> row = move_row(move);
    row.push_back(size_text(bytes_left));
    table.add(std::move(row));
    json::object document = move_document(move);
    document["bytes_left"] = bytes_left;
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
