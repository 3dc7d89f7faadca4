// The placement while a plan changes it, with the counts that decide the next step. Brokers are
// numbered in the order of their ids. It points into the Placement, which outlives it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <vector>

#include "balance/plan.h"

namespace moldau::balance {

using Seat = std::size_t;  // an index into Draft::nodes()
using Seats = std::vector<Seat>;
inline constexpr Seat kNoSeat = std::numeric_limits<Seat>::max();

template <class T>
[[nodiscard]] bool holds(const std::vector<T>& values, T value) {
  return std::ranges::find(values, value) != values.end();
}

struct Share {
  Seat seat = kNoSeat;
  int replicas = 0;
  int leaders = 0;  // preferred leaders
};

struct Node {
  const PlacementBroker* given = nullptr;
  std::size_t rack = 0;  // 0: none
  std::size_t region = 0;
  bool dead = false;
  bool takes = false;  // it is up, has an open directory, and is not excluded
  Share total{};
  int incoming = 0;
  int incoming_tiered = 0;
  // Bytes up to the limit, and up to the margin. The broker picks the directory of a new replica,
  // so each counts against the fullest. A replica that leaves makes no room until it has left.
  std::int64_t room = std::numeric_limits<std::int64_t>::max() / 2;
  std::int64_t spare = room;
  std::int64_t leaving_bytes = 0;
  std::vector<std::int64_t> excess{};  // of each disk over the limit, once the leavers have left
};

struct Part;

struct TopicDraft {
  const TopicRules* rules = nullptr;
  bool by_region = false;
  std::vector<Part*> parts{};        // those that evenness may move, the smallest first
  std::vector<Share> shares{};       // sorted; only of brokers that have held a replica
  std::vector<std::size_t> ranks{};  // by seat; empty without moldau.leader.racks

  [[nodiscard]] Share share(Seat seat) const;
  [[nodiscard]] std::size_t rank(Seat seat) const { return ranks.empty() ? 0 : ranks[seat]; }
  [[nodiscard]] bool has_rule() const { return rules->min_racks > 1 || rules->min_regions > 1; }
};

struct Part {
  const PlacedPartition* given = nullptr;
  TopicDraft* topic = nullptr;
  Seats seats{};
  bool changed = false;
  Reason reason = Reason::kReplicas;
};

// The other replicas of a partition that are in a broker's region and rack.
struct Crowd {
  int region = 0;  // 0 unless the topic spreads over regions
  int rack = 0;
  auto operator<=>(const Crowd&) const = default;
};

class Draft {
 public:
  Draft(const Placement& placement, const Settings& settings);
  Draft(const Draft&) = delete;
  Draft& operator=(const Draft&) = delete;

  [[nodiscard]] const Settings& settings() const { return settings_; }
  [[nodiscard]] const std::vector<Node>& nodes() const { return nodes_; }
  [[nodiscard]] const Node& node(Seat seat) const { return nodes_[seat]; }
  [[nodiscard]] base::BrokerId id(Seat seat) const { return nodes_[seat].given->id; }
  [[nodiscard]] Seat seat(base::BrokerId broker) const;
  [[nodiscard]] BrokerIds ids(const Seats& seats) const;
  [[nodiscard]] std::vector<Part>& parts() { return parts_; }
  [[nodiscard]] std::vector<TopicDraft>& topics() { return topics_; }

  [[nodiscard]] bool is_barred(const Part& part, Seat seat) const;
  [[nodiscard]] bool is_dead(const Part& part, Seat seat) const;
  // The index of the disk on which the broker has the partition; -1 if there is none.
  [[nodiscard]] int disk_of(const Part& part, Seat seat) const;
  // Whether the broker has the partition on a disk that is over the limit, as reported.
  [[nodiscard]] bool is_on_full_disk(const Part& part, Seat seat) const;
  // Whom `seat` would meet among `seats`, without `leaving`.
  [[nodiscard]] Crowd crowd(const Part& part, const Seats& seats, Seat seat, Seat leaving) const;
  // How many racks and regions `seats` lack for a commit.
  [[nodiscard]] int shortfall(const Part& part, const Seats& seats) const;

  // One step.
  void assign(Part& part, Seats next, Reason reason);
  void replace(Part& part, Seat from, Seat to, Reason reason);
  void sort_by_rank(Part& part);
  // For the search, which checks every step.
  void watch(std::function<void(const Part&, Reason)> watcher) { watcher_ = std::move(watcher); }

  [[nodiscard]] int reorders() const { return reorders_; }
  [[nodiscard]] MovePlan moves() const;

 private:
  void add_nodes(const Placement& placement);
  TopicDraft* add_topic(const Placement& placement, const base::TopicName& name);
  void count(const Part& part, int sign);

  Settings settings_;
  TopicRules no_rules_;
  std::vector<Node> nodes_;
  std::vector<TopicDraft> topics_;  // never reallocated, like parts_
  std::vector<Part> parts_;
  int reorders_ = 0;
  std::function<void(const Part&, Reason)> watcher_;
};

}  // namespace moldau::balance
