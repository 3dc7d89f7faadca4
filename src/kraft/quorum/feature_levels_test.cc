#include "quorum/feature_levels.h"

#include "metadata/record.h"
#include "quorum/replica_test.h"

namespace moldau::broker::testing {
namespace {

std::string share_level(std::int16_t level) {
  wire::FeatureLevelRecord record;
  record.name = "share.version";
  record.feature_level = level;
  return std::string(metadata::encode_record({.record = record, .version = 0})->text());
}

// Three voters without controllers: their leader writes any level, as one of Apache Kafka may.
class UnservedLevel : public ::testing::Test {
 protected:
  void SetUp() override {
    quorum_.start_all();
    ASSERT_TRUE(quorum_.await([&] { return quorum_.leader().has_value(); }));
    leader_ = quorum_.leader().value_or(0);
    follower_ = leader_ % 3 + 1;
    ASSERT_TRUE(quorum_.commit(leader_, {share_level(3)}));
    ASSERT_TRUE(quorum_.await([&] { return refuses(follower_); }));
  }
  bool refuses(int id) {
    return quorum_.driver(id).failed().value_or("").contains("share.version=3");
  }

  TestQuorum quorum_{{.voters = 3}};
  int leader_ = 0;
  int follower_ = 0;
};

// Guards: unserved-data
TEST_F(UnservedLevel, InTheirLogsKeepsVotersFromElectingALeader) {
  const base::LeaderEpoch epoch = quorum_.driver(leader_).leader_and_epoch().epoch;
  quorum_.crash(sim::CrashKind::kProcess);
  ASSERT_TRUE(quorum_.start(leader_) && quorum_.start(follower_));
  EXPECT_TRUE(quorum_.await([&] { return refuses(leader_) && refuses(follower_); }));
  EXPECT_TRUE(quorum_.recorder(follower_).values.empty());
  // The former leader resigns into the next epoch.
  EXPECT_LE(quorum_.driver(follower_).leader_and_epoch().epoch, epoch + 1);
}

// Guards: unserved-data
TEST(FeatureLevels, OneThatWasLoweredAgainStopsNobody) {
  TestQuorum quorum({.voters = 3});
  ASSERT_TRUE(quorum.start(1) && quorum.start(2));
  ASSERT_TRUE(quorum.await([&] { return quorum.leader().has_value(); }));
  const int leader = quorum.leader().value_or(0);
  ASSERT_TRUE(quorum.commit(leader, {share_level(3), share_level(0)}));
  ASSERT_TRUE(quorum.start(3));
  EXPECT_TRUE(quorum.await([&] { return quorum.recorder(3).values.size() == 2; }));
  quorum.world.run_for(10s);
  EXPECT_EQ(quorum.driver(3).failed(), std::nullopt);
}

}  // namespace
}  // namespace moldau::broker::testing
