// What a plan for 100,000 partitions with three replicas costs, in three rounds: as one round of
// the controller, and as the whole plan of `cluster rebalance`. The times are CPU milliseconds.
#include <cstdio>
#include <ctime>

#include "balance/clusters_test.h"

namespace moldau::balance {
namespace {

constexpr int kBenchPartitions = 100'000;

void measure(const char* what, const Placement& placement, int in_topic) {
  std::printf("%3zu brokers, topics of %4d, %-14s", placement.brokers.size(), in_topic, what);
  Plan plan;
  for (const Settings& settings : {kRound, Settings{.dead_after = kRound.dead_after}}) {
    std::printf(settings.one_round ? " a round:" : "  whole:");
    for (int round = 0; round < 3; ++round) {
      const std::clock_t start = std::clock();
      plan = plan_rebalance(placement, settings);
      std::printf(" %4ld", (std::clock() - start) * 1000 / CLOCKS_PER_SEC);
    }
  }
  std::printf("  replicas copied: %d\n", copies_in(plan.moves));
}

void run(int brokers, int in_topic) {
  // With racks, a fourth broker could relieve only one of the three.
  std::vector<std::string> racks;
  for (int i = 0; i <= brokers; ++i) racks.push_back(brokers == 3 ? "" : std::to_string(i % 3));
  Placement placement = striped(racks, brokers, kBenchPartitions, in_topic);
  measure("a new broker", placement, in_topic);
  placement = after(placement, plan_rebalance(placement).moves);
  measure("at rest", placement, in_topic);
  stop_broker(&placement, 1);
  measure("a dead broker", placement, in_topic);
}

}  // namespace
}  // namespace moldau::balance

int main() {
  for (const int brokers : {3, 60}) {
    for (const int in_topic : {1000, 4, 1}) moldau::balance::run(brokers, in_topic);
  }
}
