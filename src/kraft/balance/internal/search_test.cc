// Runs the planner to rest from every small cluster: four brokers, three partitions, each
// assignment, each shape of racks, a dead broker and a small disk. The rules here share no code
// with it.
#include <array>
#include <utility>

#include <gtest/gtest.h>

#include "balance/clusters_test.h"
#include "balance/internal/steps.h"
#include "base/rng.h"

namespace moldau::balance {
namespace {

using base::BrokerId;

// The search makes the same decisions in every build, so the slow builds take a sample.
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
constexpr int kSearchStride = 37;
#else
constexpr int kSearchStride = 1;
#endif
constexpr int kSearchStarts = 7 * 6 * 10 * 6 * 5 * 5;
constexpr int kSearchStepsMax = 16;

Placement search_start(int number, base::Rng& rng) {
  const auto digit = [&number](int base) { return std::exchange(number, number / base) % base; };
  static const std::vector<std::vector<std::string>> kRacks{{"", "", "", ""},
                                                            {"a", "a", "a", "b"},
                                                            {"a", "a", "b", "b"},
                                                            {"a", "a", "b", "c"},
                                                            {"a", "b", "c", "d"},
                                                            {"a/1", "a/2", "b/1", "b/1"},
                                                            {"a/1", "a/2", "a/3", "b/1"}};
  static const std::vector<std::vector<int>> kSets{
      {1, 2}, {1, 3}, {1, 4}, {2, 3}, {2, 4}, {3, 4}, {1, 2, 3}, {1, 2, 4}, {1, 3, 4}, {2, 3, 4}};
  Placement world = with_brokers(kRacks[static_cast<std::size_t>(digit(7))]);
  const int small = digit(5);
  for (PlacementBroker& broker : world.brokers) {
    const std::int64_t size = broker.id.value() == small ? 100 : 200;
    broker.disks = {{.total_bytes = size, .free_bytes = size}};
  }
  // On a small disk, the last two lie between the margin and the limit, and all three above it.
  for (const int bytes : {15, 30, 48}) {
    std::vector<int> set = kSets[static_cast<std::size_t>(digit(bytes == 48 ? 10 : 6))];
    std::swap(set[0], set[rng.below(set.size())]);
    place(&world, set.size() == 2 ? "t" : "u", set, bytes);
    for (const int id : set) world.brokers[slot(BrokerId(id))].disks[0].free_bytes -= bytes;
  }
  world.topics[base::TopicName("t")];
  world.topics[base::TopicName("u")];
  if (const int dead = digit(5)) stop_broker(&world, dead);
  return world;
}

// Whether another start is the same but for the ids of two brokers.
bool has_twin(const Placement& start) {
  const auto alone = [&](const PlacementBroker& one) {
    return !one.rack.contains('/') &&
           std::ranges::count(start.brokers, one.rack, &PlacementBroker::rack) == 1;
  };
  const auto state = [](const auto& one) {
    return std::pair(one.down_for, one.disks[0].total_bytes);
  };
  return start.brokers.end() != std::ranges::adjacent_find(start.brokers, [&](auto& a, auto& b) {
           return (a.rack == b.rack || (alone(a) && alone(b))) && state(a) > state(b);
         });
}

void add_complication(Placement& world, base::Rng& rng) {
  PlacementBroker& broker = world.brokers[rng.below(4)];
  PlacedPartition& partition = world.partitions[rng.below(3)];
  TopicRules& rules = world.topics[partition.id.topic];
  switch (rng.below(10)) {
    case 0:
      return stop_broker(&world, broker.id.value());
    case 1:
      return stop_broker(&world, broker.id.value(), std::chrono::seconds(1));
    case 2:
      broker.active_for = std::chrono::seconds(1);
      break;
    case 3:
      broker.available = false;
      break;
    case 4:
      broker.disks_current = false;
      break;
    case 5:
      partition.can_commit = false;
      break;
    case 6:
      if (partition.isr.size() > 1) partition.isr.pop_back();
      break;
    case 7:
      rules.barred = {broker.id};
      break;
    case 8:
      rules.leader_racks = {"b"};
      break;
    default:
      for (PlacementBroker& each : world.brokers)
        each.disks[0].free_bytes -= each.disks[0].total_bytes - 100;
  }
}

class Judge {
 public:
  explicit Judge(Placement world) : world_(std::move(world)) {}
  [[nodiscard]] const Placement& world() const { return world_; }

  // A round decides once whether it runs, and whether evenness waits.
  void begin_round() {
    int holders = 0;
    int down = 0;
    restart_ = false;
    for (const PlacementBroker& one : world_.brokers) {
      const auto has = [&](const PlacedPartition& part) { return holds(part.replicas, one.id); };
      if (std::ranges::none_of(world_.partitions, has)) continue;
      ++holders;
      down += one.down_for ? 1 : 0;
      restart_ = restart_ || (one.down_for && !dead(one.id));
    }
    outage_ = down * 2 >= holders;
  }

  // The rule that forbids this step, or null. `goal` becomes the first goal whose cost it changes.
  const char* forbids(std::size_t index, const BrokerIds& next, Reason* goal) const {
    const PlacedPartition& part = world_.partitions[index];
    if (outage_) return "outage";
    if (!part.can_commit || part.leader == base::kNoBroker) return "commit";
    if (next.size() != part.replicas.size()) return "factor";
    if (sharing(next) > sharing(part.replicas)) return "spread";
    const Cost before = cost(index, part.replicas);
    const Cost then = cost(index, next);
    if (then >= before) return "cost";
    *goal =
        kGoals[static_cast<std::size_t>(std::ranges::mismatch(before, then).in1 - before.begin())];
    if (*goal > Reason::kDisk && (restart_ || part.isr.size() < next.size())) return "restart";
    for (const BrokerId id : next) {
      if (std::ranges::count(next, id) > 1) return "twice";
      if (holds(part.replicas, id)) continue;
      const PlacementBroker& target = broker(id);
      if (*goal == Reason::kLeaders) return "preference moves data";
      if (!is_ready(id) || !target.disks_current || rules(part).barred.contains(id))
        return "target";
      if (above(id, part.bytes, *goal < Reason::kDisk ? 80 : 75) > 0) return "disk";
    }
    return nullptr;
  }

  void apply(std::size_t index, const BrokerIds& next) {
    PlacedPartition& part = world_.partitions[index];
    begin_move(&world_, {.id = part.id, .from = part.replicas, .to = next});
    end_move(&world_, &part);
  }

  // Brute force.
  [[nodiscard]] const char* fault_at_rest(const Plan& plan) const {
    const auto silent = [&](Reason goal) {
      return std::ranges::count(plan.obstacles, goal, &Obstacle::goal) == 0;
    };
    bool could_spread = false;
    for (std::size_t index = 0; index < world_.partitions.size(); ++index) {
      const PlacedPartition& part = world_.partitions[index];
      for (const BrokerId from : part.replicas) {
        for (const PlacementBroker& to : world_.brokers) {
          if (to.id == from) continue;
          BrokerIds next = part.replicas;
          for (BrokerId& id : next) id = id == from ? to.id : id == to.id ? from : id;
          could_spread |=
              !rules(part).barred.contains(to.id) && sharing(next) < sharing(part.replicas);
          Reason goal{};
          if (forbids(index, next, &goal) == nullptr && is_owed(goal, from, to.id))
            return "a step is left";
        }
      }
    }
    const Cost left = cost(0, world_.partitions[0].replicas);
    const bool explained = silent(Reason::kDead) == (left[0] == 0) &&
                           silent(Reason::kRack) == !could_spread &&
                           silent(Reason::kDisk) == (left[3] == 0);
    return explained ? nullptr : "the obstacles are not the unmet goals";
  }

 private:
  static constexpr std::array kGoals{Reason::kDead,    Reason::kRack,     Reason::kRack,
                                     Reason::kDisk,    Reason::kReplicas, Reason::kReplicas,
                                     Reason::kLeaders, Reason::kLeaders,  Reason::kLeaders};
  using Cost = std::array<std::int64_t, kGoals.size()>;

  [[nodiscard]] const PlacementBroker& broker(BrokerId id) const {
    return world_.brokers[slot(id)];
  }
  [[nodiscard]] const TopicRules& rules(const PlacedPartition& part) const {
    return (part.replicas.size() == 2 ? *world_.topics.begin() : *world_.topics.rbegin()).second;
  }
  [[nodiscard]] bool dead(BrokerId id) const { return broker(id).down_for >= kRound.dead_after; }
  [[nodiscard]] bool is_ready(BrokerId id) const {
    return broker(id).available && !broker(id).down_for &&
           broker(id).active_for >= kRound.target_after;
  }
  [[nodiscard]] std::int64_t above(BrokerId id, std::int64_t more, int percent) const {
    const Disk& disk = broker(id).disks[0];
    return disk.total_bytes - disk.free_bytes + more - disk.total_bytes * percent / 100;
  }

  // Relief needs a report. Evenness passes over cordoned brokers, and may wait for a new one.
  [[nodiscard]] bool is_owed(Reason goal, BrokerId from, BrokerId to) const {
    if (goal <= Reason::kDisk) return goal != Reason::kDisk || broker(from).disks_current;
    return is_ready(from) && is_ready(to) &&
           std::ranges::all_of(world_.brokers, [](const auto& one) {
             return one.disks_current && one.active_for >= kRound.target_after;
           });
  }

  // The pairs of replicas in one region, and in one rack.
  [[nodiscard]] std::pair<int, int> sharing(const BrokerIds& ids) const {
    std::pair<int, int> pairs;
    for (const BrokerId a : ids) {
      for (const BrokerId b : ids) {
        if (a >= b || broker(a).rack.empty() || broker(a).rack[0] != broker(b).rack[0]) continue;
        ++pairs.first;
        pairs.second += broker(a).rack == broker(b).rack ? 1 : 0;
      }
    }
    return pairs;
  }

  // The cost if partition `changed` had these replicas.
  [[nodiscard]] Cost cost(std::size_t changed, const BrokerIds& next) const {
    Cost sum{};
    int replicas[4][2] = {};
    int leaders[4][2] = {};
    std::int64_t more[4] = {};
    for (const PlacedPartition& part : world_.partitions) {
      const BrokerIds& ids = slot(part.id) == changed ? next : part.replicas;
      const std::size_t topic = ids.size() - 2;
      for (const BrokerId id : part.replicas) more[slot(id)] -= part.bytes;
      for (const BrokerId id : ids) {
        sum[0] += dead(id) ? 1 : 0;
        more[slot(id)] += part.bytes;
        ++replicas[slot(id)][topic];
      }
      ++leaders[slot(ids[0])][topic];
      const auto [regions, racks] = sharing(ids);
      sum[1] += regions;
      sum[2] += racks;
      const auto unlisted = [this](BrokerId id) { return !broker(id).rack.starts_with('b'); };
      if (!rules(part).leader_racks.empty() && !std::ranges::is_sorted(ids, {}, unlisted)) ++sum[6];
    }
    for (const PlacementBroker& one : world_.brokers) {
      const std::size_t at = slot(one.id);
      if (!one.down_for) sum[3] += std::max<std::int64_t>(above(one.id, more[at], 80), 0);
      for (const auto& [term, of] : {std::pair(4U, replicas[at]), std::pair(7U, leaders[at])}) {
        sum[term] += of[0] * of[0] + of[1] * of[1];
        sum[term + 1] += (of[0] + of[1]) * (of[0] + of[1]);
      }
    }
    return sum;
  }

  Placement world_;
  bool outage_ = false;
  bool restart_ = false;
};

// Takes a rule out of the planner by hiding what the rule looks at.
using Blinder = void (*)(Placement&, Settings&);

const char* run_to_rest(Placement start, Blinder blind) {
  Judge judge(std::move(start));
  for (int steps = 0; steps <= kSearchStepsMax;) {
    Placement seen = judge.world();
    Settings settings = kRound;
    if (blind != nullptr) blind(seen, settings);
    const char* fault = nullptr;
    Draft draft(seen, settings);
    judge.begin_round();
    draft.watch([&](const Part& part, Reason) {
      ++steps;
      Reason goal{};
      const BrokerIds next = draft.ids(part.seats);
      if (fault == nullptr) fault = judge.forbids(slot(part.given->id), next, &goal);
      if (fault == nullptr) judge.apply(slot(part.given->id), next);
    });
    const Plan plan = rebalance(draft);
    if (fault != nullptr) return fault;
    if (plan.moves.empty()) return judge.fault_at_rest(plan);
    for (const PartitionMove& move : plan.moves) {
      if (move.to != judge.world().partitions[slot(move.id)].replicas)
        return "a move is not its steps";
    }
  }
  return "no end";
}

// The first fault and its start, or nothing.
std::string search(int stride, int complications, Blinder blind = nullptr) {
  for (int i = 0; i < kSearchStarts; i += stride) {
    // A multiplier without a common divisor visits every start, and the different ones early.
    const int number = i * 7919 % kSearchStarts;
    base::Rng rng(static_cast<std::uint64_t>(number));
    Placement start = search_start(number, rng);
    if (complications == 0 && has_twin(start)) continue;
    for (int left = complications; left > 0; --left) add_complication(start, rng);
    if (const char* fault = run_to_rest(std::move(start), blind)) {
      return std::string(fault) + ", from start " + std::to_string(number);
    }
  }
  return "";
}

TEST(BalanceSearch, EveryStartComesToRestWithinTheRules) {
  EXPECT_EQ(search(kSearchStride, 0), "");
}

TEST(BalanceSearch, RestartsCordonsAndFullDisksBreakNoRule) {
  EXPECT_EQ(search(13 * kSearchStride, 2), "");
}

TEST(BalanceSearch, ItFailsWithoutAnyOneRule) {
  const std::vector<Blinder> blinders{
      [](Placement&, Settings& settings) { settings.disk_percent = 85; },
      [](Placement&, Settings& settings) { settings.dead_after = {}; },
      [](Placement&, Settings& settings) { settings.dead_after = base::Duration::max(); },
      [](Placement&, Settings& settings) { settings.target_after = {}; },
      [](Placement&, Settings& settings) { settings.automatic = false; },
      [](Placement& seen, Settings&) {
        for (auto& one : seen.brokers) one.rack = "";
      },
      [](Placement& seen, Settings&) {
        for (auto& one : seen.brokers) one.available = true;
      },
      [](Placement& seen, Settings&) {
        for (auto& one : seen.brokers) one.disks_current = true;
      },
      [](Placement& seen, Settings&) {
        for (auto& one : seen.partitions) one.can_commit = true;
      },
      [](Placement& seen, Settings&) {
        for (auto& one : seen.partitions) one.isr = one.replicas;
      },
      [](Placement& seen, Settings&) {
        for (auto& one : seen.brokers) std::erase(one.rack, '/');
      },
      [](Placement& seen, Settings&) { seen.topics.begin()->second.barred.clear(); },
      [](Placement& seen, Settings&) { seen.topics.begin()->second.leader_racks.clear(); }};
  for (std::size_t i = 0; i < blinders.size(); ++i) EXPECT_NE(search(11, 2, blinders[i]), "") << i;
}

}  // namespace
}  // namespace moldau::balance
