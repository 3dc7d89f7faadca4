// A Draft is the working copy of a Placement that the planner changes step by step, with the counts
// that decide the next step. Brokers are numbered in the order of their ids. A Draft points into
// the Placement, which must outlive it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <vector>

#include "balance/plan.h"
#include "metadata/rack_loss.h"

namespace moldau::balance {

using Seat = std::size_t;  // A broker's index in Draft::nodes().
using Seats = std::vector<Seat>;
inline constexpr Seat kNoSeat = std::numeric_limits<Seat>::max();

template <class T>
[[nodiscard]] bool holds(const std::vector<T>& values, T value) {
  return std::ranges::find(values, value) != values.end();
}

struct Share {
  Seat seat = kNoSeat;
  int replicas = 0;
  int leaders = 0;  // The number of partitions whose preferred leader is this broker.
};

// A directory that may get new replicas.
struct OpenDisk {
  int index = 0;  // in PlacementBroker::disks
  int logs = 0;   // The number of its replicas, without those that moves are adding.
  // The bytes that it can take before it reaches Settings::disk_percent, and before it comes within
  // kDiskMarginPercent of that. A departing replica frees no space until it has left.
  std::int64_t room = 0;
  std::int64_t spare = 0;
};

struct Node {
  const PlacementBroker* given = nullptr;
  std::size_t rack = 0;  // The number of the broker's rack; 0 if it has none.
  std::size_t region = 0;
  bool dead = false;
  // True if the broker can receive replicas: it is up, has a directory that accepts them, and is
  // not excluded.
  bool takes = false;
  Share total{};
  int incoming = 0;
  int incoming_tiered = 0;
  std::int64_t bytes = 0;           // of the replicas in `total`
  std::int64_t incoming_bytes = 0;  // what the replicas in `incoming` have yet to copy
  std::vector<OpenDisk> open_disks{};
  std::int64_t leaving_bytes = 0;
  // For each disk, the bytes by which it exceeds Settings::disk_percent once the departing replicas
  // have left.
  std::vector<std::int64_t> excess{};

  // Returns the bytes that one more replica may have, if it moves for `goal`.
  [[nodiscard]] std::int64_t room(Reason goal) const;
};

struct Part;

struct TopicDraft {
  const TopicRules* rules = nullptr;
  // The partitions that may be moved to even out the brokers' numbers of replicas and leaders,
  // those of the most usual size first.
  std::vector<Part*> parts{};
  // How many of the topic's replicas and leaders each broker has, sorted by broker. Only brokers
  // that have held a replica are listed.
  std::vector<Share> shares{};
  // Each broker's rank in moldau.leader.racks, indexed by Seat; empty without that setting.
  std::vector<std::size_t> ranks{};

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

using metadata::Crowd;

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
  // Returns the index of the disk on which the broker has the partition, or -1 if there is none.
  [[nodiscard]] int disk_of(const Part& part, Seat seat) const;
  // Returns whether the broker has the partition on a disk whose reported usage is over the limit.
  [[nodiscard]] bool is_on_full_disk(const Part& part, Seat seat) const;
  // Counts the brokers of `seats`, other than `leaving`, that share a region or a rack with `seat`.
  [[nodiscard]] Crowd crowd(const Part& part, const Seats& seats, Seat seat, Seat leaving) const;
  // Returns how many racks and regions the brokers `seats` are short of the topic's
  // moldau.min.insync.racks and moldau.min.insync.regions, added together.
  [[nodiscard]] int shortfall(const Part& part, const Seats& seats) const;
  // Returns whether the partition could lose any rack, or any region, on its present brokers, but
  // not on the brokers `next`.
  [[nodiscard]] bool lowers_verdict(const Part& part, const Seats& next) const;
  [[nodiscard]] bool has_regions() const { return has_regions_; }

  // Each of these three changes a partition's replica list as one step of the plan.
  void assign(Part& part, Seats next, Reason reason);
  void replace(Part& part, Seat from, Seat to, Reason reason);
  void sort_by_rank(Part& part);
  // Sets a callback that is called for every step of the plan. The exhaustive search test uses it
  // to check each step.
  void watch(std::function<void(const Part&, Reason)> watcher) { watcher_ = std::move(watcher); }

  [[nodiscard]] int reorders() const { return reorders_; }
  [[nodiscard]] MovePlan moves() const;

 private:
  void add_nodes(const Placement& placement);
  TopicDraft* add_topic(const Placement& placement, const base::TopicName& name);
  void count(const Part& part, int sign);
  void count_logs(const Part& part);

  Settings settings_;
  TopicRules no_rules_;
  std::vector<Node> nodes_;
  metadata::NodeRacks racks_;
  bool has_regions_ = false;
  // Like parts_, this is never reallocated, so pointers stay valid.
  std::vector<TopicDraft> topics_;
  std::vector<Part> parts_;
  int reorders_ = 0;
  std::function<void(const Part&, Reason)> watcher_;
};

}  // namespace moldau::balance
