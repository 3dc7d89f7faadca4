// What a node tells of its limits and of its partitions.
#include "node/node_admin.h"

#include <algorithm>

#include "node/api_tests/node_test.h"
#include "rt/sleep.h"

namespace moldau::broker::testing {
namespace {

using base::LimitUse;

LimitUse limit_of(const std::vector<LimitUse>& limits, std::string_view name) {
  const auto found = std::ranges::find(limits, name, &LimitUse::name);
  return found == limits.end() ? LimitUse{} : *found;
}

NodeSnapshot look_at(TestNode& node) {
  NodeAdmin admin(*node.broker);
  return node.run(admin.snapshot());
}

TEST(NodeAdminTest, TheAddressNearestToItsLimitIsTold) {
  TestNode node(
      1, {{"max.connections.per.ip", "10"}, {"max.connections.per.ip.overrides", "10.0.0.7:3"}});
  EXPECT_EQ(limit_of(look_at(node).limits.of_node, "max.connections.per.ip").used, 0U);
  Admissions& admissions = node.broker->admissions();
  const std::vector<std::string> open = {"10.0.0.8", "10.0.0.8", "10.0.0.8", "10.0.0.7",
                                         "10.0.0.7"};
  for (const std::string& address : open) {
    EXPECT_FALSE(
        node.run(admissions.admit({.listener = "PLAINTEXT", .address = address}, {})).refused);
  }
  const LimitUse use = limit_of(look_at(node).limits.of_node, "max.connections.per.ip");
  EXPECT_EQ(use.used, 2U);
  EXPECT_EQ(use.max, 3U);
  for (const std::string& address : open) {
    admissions.leave({.listener = "PLAINTEXT", .address = address});
  }
}

TEST(NodeAdminTest, ARefusalIsAProblemForAWhileButABanIsNone) {
  TestNode node(1, {{"max.connections.per.ip.overrides", "10.0.0.7:1,10.0.0.8:0"}});
  const auto is_refused = [&](const char* address) {
    return node
        .run(node.broker->admissions().admit({.listener = "PLAINTEXT", .address = address}, {}))
        .refused;
  };
  const auto problem = [&] {
    return node.run(node.broker->health()).sentence(HealthKind::kLimitReached);
  };
  const auto pass = [&](base::Duration time) -> rt::Task<> {
    co_await rt::sleep_for(node.broker->loop0(), time);
  };
  EXPECT_TRUE(is_refused("10.0.0.8"));
  EXPECT_FALSE(is_refused("10.0.0.7"));
  EXPECT_EQ(problem(), "");
  EXPECT_TRUE(is_refused("10.0.0.7"));
  for (int minute = 0; minute < kRefusalNotice.count(); ++minute) {
    EXPECT_EQ(problem(), "1 limit has refused a client (max.connections.per.ip)");
    node.run(pass(std::chrono::minutes(1)));
  }
  EXPECT_EQ(problem(), "");
  EXPECT_EQ(limit_of(look_at(node).limits.of_node, "max.connections.per.ip").refusals, 1U);
}

TEST(NodeAdminTest, AddressesWithoutALimitAreNotLookedAt) {
  TestNode node;
  EXPECT_TRUE(limit_of(look_at(node).limits.of_node, "max.connections.per.ip").name.empty());
  EXPECT_FALSE(limit_of(look_at(node).limits.of_node, "max.connections").name.empty());
}

TEST(NodeAdminTest, EachLoopHasTheMemoryForAnswersThatIsSet) {
  TestNode node(1, {{"moldau.answer.bytes", "2097152"}});
  const NodeSnapshot snapshot = look_at(node);
  ASSERT_EQ(snapshot.limits.of_loops.size(), 2U);
  for (const auto& limits : snapshot.limits.of_loops) {
    EXPECT_EQ(limit_of(limits, "moldau.answer.bytes").max, 2'097'152U);
  }
  EXPECT_GT(snapshot.metadata_bytes, 0U);
}

TEST(NodeAdminTest, PartitionsTellWhereTheyEndAndWhoShouldLeadThem) {
  TestNode node;
  node.create("t", 2);
  EXPECT_EQ(node.produce("t", 1, batch_of({.records = 3})).error_code, wire::ErrorCode::kNone);
  NodeAdmin admin(*node.broker);
  const TopicsSnapshot seen = node.run(admin.topics());
  ASSERT_EQ(seen.topics.size(), 1U);
  ASSERT_EQ(seen.topics[0].partitions.size(), 2U);
  for (const PartitionSnapshot& partition : seen.topics[0].partitions) {
    EXPECT_TRUE(partition.leads);
    EXPECT_TRUE(partition.leader_is_preferred);
    EXPECT_EQ(partition.log_end, base::Offset(partition.partition.value() == 1 ? 3 : 0));
  }
  const NodeSnapshot snapshot = look_at(node);
  EXPECT_GT(snapshot.metadata_end, base::Offset(0));
  EXPECT_GE(snapshot.metadata_end, snapshot.metadata_high_watermark);
}

TEST(NodeAdminTest, EachLoopTellsHowManyRequestsWaitOfThoseThatMay) {
  TestNode node(1, {{"moldau.parked.requests.max", "7"}});
  node.broker->shard(1).request_began(true);
  const NodeSnapshot snapshot = look_at(node);
  node.broker->shard(1).request_ended(true);
  ASSERT_EQ(snapshot.limits.of_loops.size(), 2U);
  for (const std::size_t loop : {0U, 1U}) {
    const LimitUse use = limit_of(snapshot.limits.of_loops[loop], "moldau.parked.requests.max");
    EXPECT_EQ(use.used, loop);
    EXPECT_EQ(use.max, 7U);
  }
}

}  // namespace
}  // namespace moldau::broker::testing
