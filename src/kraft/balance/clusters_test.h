// Builds placements for the tests and the benchmark.
#pragma once

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "balance/plan.h"
#include "base/assert.h"

namespace moldau::balance {

inline constexpr Settings kRound{.automatic = true,
                                 .one_round = true,
                                 .dead_after = std::chrono::minutes(15),
                                 .target_after = std::chrono::minutes(1)};

inline BrokerIds broker_ids(const std::vector<int>& numbers) {
  return {numbers.begin(), numbers.end()};
}

// Returns a placement without partitions, in which broker i + 1 is in racks[i].
inline Placement with_brokers(const std::vector<std::string>& racks) {
  Placement placement;
  for (const std::string& rack : racks) {
    const base::BrokerId id(static_cast<int>(placement.brokers.size()) + 1);
    placement.brokers.push_back({.id = id, .rack = rack});
  }
  return placement;
}

inline std::size_t slot(base::BrokerId id) { return static_cast<std::size_t>(id.value() - 1); }
inline std::size_t slot(const base::TopicPartition& id) {
  return static_cast<std::size_t>(id.partition.value());
}

// Adds a partition. Its index is its position among all partitions of the placement.
inline void place(Placement* placement, const std::string& topic, const std::vector<int>& replicas,
                  std::int64_t bytes = 0) {
  const base::PartitionIndex index(static_cast<int>(placement->partitions.size()));
  placement->partitions.push_back({.id = {.topic = base::TopicName(topic), .partition = index},
                                   .replicas = broker_ids(replicas),
                                   .isr = broker_ids(replicas),
                                   .leader = base::BrokerId(replicas.front()),
                                   .bytes = bytes});
}

inline void stop_broker(Placement* placement, int number,
                        base::Duration down_for = kRound.dead_after) {
  const base::BrokerId id(number);
  placement->brokers[slot(id)].down_for = down_for;
  for (PlacedPartition& one : placement->partitions) {
    std::erase(one.isr, id);
    if (one.leader == id) one.leader = one.isr.empty() ? base::kNoBroker : one.isr.front();
  }
}

inline void begin_move(Placement* placement, const PartitionMove& move) {
  PlacedPartition& one = placement->partitions[slot(move.id)];
  ASSERT(one.replicas == move.from);
  one.adding = move.added();
  one.removing = PartitionMove{.from = move.to, .to = move.from}.added();
  one.replicas = move.to;
  one.replicas.insert(one.replicas.end(), one.removing.begin(), one.removing.end());
}

inline void end_move(Placement* placement, PlacedPartition* one) {
  for (const base::BrokerId id : one->adding) {
    one->isr.push_back(id);
    for (Disk& disk : placement->brokers[slot(id)].disks) disk.free_bytes -= one->bytes;
  }
  for (const base::BrokerId id : one->removing) {
    std::erase(one->isr, id);
    std::erase(one->replicas, id);
    for (Disk& disk : placement->brokers[slot(id)].disks) disk.free_bytes += one->bytes;
  }
  one->adding.clear();
  one->removing.clear();
  one->leader = *std::ranges::find_first_of(one->replicas, one->isr);
}

inline Placement after(Placement placement, const MovePlan& plan) {
  for (const PartitionMove& move : plan) {
    begin_move(&placement, move);
    end_move(&placement, &placement.partitions[slot(move.id)]);
  }
  return placement;
}

// Returns a placement with three replicas of each partition, striped over the first `used` brokers.
inline Placement striped(const std::vector<std::string>& racks, int used, int partitions,
                         int in_topic) {
  Placement placement = with_brokers(racks);
  for (int i = 0; i < partitions; ++i) {
    const int first = 3 * i + 3 * i / used;
    place(&placement, "topic-" + std::to_string(i / in_topic),
          {1 + first % used, 1 + (first + 1) % used, 1 + (first + 2) % used}, i * 7919 % 1009);
  }
  return placement;
}

inline int copies_in(const MovePlan& plan) {
  int copies = 0;
  for (const PartitionMove& move : plan) copies += static_cast<int>(move.added().size());
  return copies;
}

}  // namespace moldau::balance
