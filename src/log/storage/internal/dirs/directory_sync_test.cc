#include "storage/internal/dirs/directory_sync.h"

#include <gtest/gtest.h>

#include "rt/scope.h"
#include "storage/internal/world_test.h"

namespace moldau::storage::internal {
namespace {

using namespace testing;

struct NameSyncs {
  int succeeded = 0;
  int failed = 0;

  static rt::Task<> ask(DirectorySync& names, NameSyncs& outcomes) {
    ++((co_await names.run()) ? outcomes.succeeded : outcomes.failed);
  }
  // So many at one time, on loop 0.
  static rt::Task<> ask_often(rt::Loop& loop, DirectorySync& names, int times,
                              NameSyncs& outcomes) {
    rt::Scope asking(loop);
    for (int i = 0; i < times; ++i) asking.spawn(ask(names, outcomes));
    co_await asking.join();
  }
};

TEST(DirectorySync, IsSharedByAllWhoAskMeanwhile) {
  World world(1);
  world.node->disk_options().sync = {.low = 10ms, .high = 10ms};
  DirectorySync names(world.node->loop(0), std::string(kPath));
  NameSyncs outcomes;
  const base::Instant before = world.simulation.now();
  world.run(0, NameSyncs::ask_often(world.node->loop(0), names, 100, outcomes));
  EXPECT_EQ(outcomes.succeeded, 100);
  // The first one's, and one for all others, who asked while it was under way.
  EXPECT_LT(world.simulation.now() - before, 30ms);
}

// The kernel tells of a failure once: nobody may take the next sync for his own.
TEST(DirectorySync, WhoSharesOneHearsOfItsFailure) {
  World world(1);
  DirectorySync names(world.node->loop(0), std::string(kPath));
  NameSyncs outcomes;
  world.run(0, NameSyncs::ask_often(world.node->loop(0), names, 1, outcomes));
  ASSERT_EQ(outcomes.succeeded, 1);
  world.node->disk_faults().failing_syncs = 2;
  world.run(0, NameSyncs::ask_often(world.node->loop(0), names, 50, outcomes));
  EXPECT_EQ(outcomes.failed, 50);
  world.run(0, NameSyncs::ask_often(world.node->loop(0), names, 1, outcomes));
  EXPECT_EQ(outcomes.succeeded, 2);
}

}  // namespace
}  // namespace moldau::storage::internal
