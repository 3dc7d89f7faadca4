// A node that cannot start says so in time, by name; in a simulated world.
#include <gtest/gtest.h>

#include "node/node_test.h"

namespace moldau::broker {
namespace {

using StartTest = NodeTest;

TEST_F(StartTest, ANodeStartsAndStartsAgain) {
  format();
  EXPECT_EQ(start(), "");
  EXPECT_EQ(start(), "");
}

// Regression: below metadata.version 15 there are no controller registrations, and the start waited
// for one.
TEST_F(StartTest, ANodeStartsAtTheOldestMetadataVersion) {
  format();
  bootstrap_with({.metadata_version = metadata::metadata_version_of(7)});
  EXPECT_EQ(start(), "");
}

// Regression: a directory with features that are not served kept the start waiting for ever.
TEST_F(StartTest, FeaturesThatAreNotKnownAreNamed) {
  format();
  bootstrap_with({.features = {{"transaction.version", 3}}});
  expect_refused(
      "feature transaction.version is finalized at level 3, and this version of Moldau knows up "
      "to 2");
  bootstrap_with({.metadata_version = metadata::metadata_version_of(34)});
  expect_refused(
      "feature metadata.version is finalized at level 34, and this version of Moldau knows up to "
      "33 (4.4-IV2)");
}

// Regression: a damaged file that nobody needs any more kept a node from starting.
TEST_F(StartTest, DamagedFirstRecordsAreNoLossOnceTheMetadataLogHasThem) {
  format();
  const std::string path = "/data/bootstrap.checkpoint";
  const auto damage = [&] {
    EXPECT_TRUE(run(rt::write_file_atomically(node_.disk(), path, base::SharedBytes::copy_of("x")))
                    .has_value());
  };
  damage();
  expect_refused(path);
  bootstrap_with({});
  EXPECT_EQ(start(), "");
  damage();
  EXPECT_EQ(start(), "");
  EXPECT_NE(log_.find("nothing is lost, the metadata log has what it held"), std::string::npos);
}

// Regression: nobody looked at failures before the node served.
TEST_F(StartTest, AFailureOfTheQuorumEndsTheStart) {
  format();
  EXPECT_EQ(start(), "");
  node_.disk_faults().sync_errors = 1'000'000;
  const std::string why = start();
  EXPECT_NE(why, "");
  EXPECT_NE(why.find("sync"), std::string::npos) << why;
  EXPECT_LT(took_, base::Duration(5s));
}

// Regression: this waited a minute and said that no controller was known.
TEST_F(StartTest, AQuorumWithoutVotersIsNamed) {
  properties_.set("controller.quorum.voters", "1@server:9093");
  format();
  properties_.set("controller.quorum.voters", "");
  expect_refused("the quorum has no voter");
}

TEST_F(StartTest, ADirectoryOfAnotherVoterIsNamed) {
  format();
  EXPECT_EQ(start(), "");
  const auto meta = run(rt::read_file(node_.disk(), "/data/meta.properties"));
  ASSERT_TRUE(meta.has_value());
  std::string text(meta->text());
  text.erase(0, text.find('\n'));  // the checksum
  const std::string key = "directory.id=";
  text.replace(text.find(key) + key.size(), 22, "BBBBBBBBBBBBBBBBBBBBBA");
  ASSERT_TRUE(run(rt::write_file_atomically(node_.disk(), "/data/meta.properties",
                                            base::SharedBytes::copy_of(text)))
                  .has_value());
  expect_refused("the quorum's one voter is 1-");
}

// A controller that nobody can reach ends the start after initial.broker.registration.timeout.ms.
TEST_F(StartTest, ALifecycleGivesUpWithTheReason) {
  ControllerChannel nowhere(loop(), [] { return std::nullopt; }, {});
  Lifecycle lifecycle(loop(), nowhere,
                      {.id = base::BrokerId(1), .registration = {}, .start_patience = 3s});
  struct OnLoop {
    static rt::Task<> start(Lifecycle& lifecycle) {
      lifecycle.start();
      co_return;
    }
  };
  sim::run_task(world_, loop(), OnLoop::start(lifecycle));
  const base::Instant before = world_.now();
  const auto reached = run(lifecycle.reach(LifecycleState::kRecovery, {}));
  ASSERT_FALSE(reached.has_value());
  EXPECT_NE(reached.error().find("no active controller is known"), std::string::npos)
      << reached.error();
  EXPECT_LE(world_.now() - before, base::Duration(3100ms));
  sim::run_task(world_, loop(), lifecycle.stop());
}

}  // namespace
}  // namespace moldau::broker
