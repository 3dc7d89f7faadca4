// Which names are looked up ahead, and how often.
#include "peers/fresh_names.h"

#include <gtest/gtest.h>

#include "rt/scope.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"

namespace moldau::broker {
namespace {

struct RecordedNames final : rt::NameCache {
  void refresh_name(const std::string& host) override { asked += host + " "; }
  std::string asked;
};

TEST(FreshNames, VotersDoNotWaitBehindBrokers) {
  using namespace std::chrono_literals;
  sim::Simulation world({.seed = 1});
  rt::Loop& loop = world.add_node({.name = "node"}).loop(0);
  RecordedNames names;
  PeerHosts hosts{.voters = {"v1", "v2"}, .brokers = {"b1", "b2", "b3", "v1"}};
  rt::Scope scope(loop);
  scope.spawn(keep_names_fresh(&loop, &names, [&hosts] { return hosts; }, scope.token()));
  world.run_for(4500ms);
  EXPECT_EQ(std::exchange(names.asked, ""), "v1 b1 v2 b2 v1 b3 v2 b1 ");
  hosts = {.voters = {"added", "v1"}, .of_controller = true};
  world.run_for(1s);
  EXPECT_EQ(names.asked, "added v1 ");
  sim::run_task(world, loop, scope.stop_and_join());
}

}  // namespace
}  // namespace moldau::broker
