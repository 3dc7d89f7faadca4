// Replicas with different damage make one whole log, and what a replica drops is set aside.
#include "node/cluster_test.h"
#include "sim_runtime/file_system.h"
#include "wire/elect_leaders_request.h"
#include "wire/elect_leaders_response.h"

namespace moldau::broker::testing {
namespace different_damage {

using Ids = TestCluster::Ids;
using Offsets = std::vector<std::int64_t>;

class DifferentDamage : public ::testing::Test {
 protected:
  static constexpr std::int64_t kBatches = 20;

  void begin(const Ids& replicas, const TestCluster::Settings& configs = {},
             std::size_t value_bytes = 10) {
    replicas_ = replicas;
    cluster_.create("t", replicas, configs);
    for (std::int32_t i = 0; i < kBatches; ++i) {
      ASSERT_EQ(cluster_.produce(replicas[0], "t",
                                 {.value_bytes = value_bytes, .producer_id = 7, .sequence = i}),
                wire::ErrorCode::kNone);
    }
    cluster_.world.run_for(1s);
    whole_ = cluster_.bytes(replicas[0], "t");
  }
  void spoil(int id, const Offsets& batches) {
    auto& content = cluster_.machine(id)
                        .file_system()
                        .find("/data/t-0/00000000000000000000.log")
                        .value()
                        ->content;
    for (const std::int64_t batch : batches) {
      content.flip(static_cast<std::size_t>(batch + 1) * (whole_.size() / kBatches) - 3,
                   std::byte{1});
    }
  }
  int leader() {
    const auto found =
        std::ranges::find_if(replicas_, [&](int id) { return cluster_.leads(id, "t"); });
    return found == replicas_.end() ? 0 : *found;
  }
  // The offsets that a consumer of the leader passes without getting their records.
  Offsets skipped() {
    Offsets lost;
    std::int64_t next = 0;
    for (int attempt = 0; attempt < 1'000 && next < kBatches; ++attempt) {
      cluster_.world.run_for(20ms);
      if (leader() == 0) continue;
      const auto records = part_of(cluster_.fetch(leader(), "t", next), 0).records;
      record::BatchIterator batches(records.value_or(base::ByteChain()).flatten());
      while (const auto batch = batches.next().value_or(std::nullopt)) {
        for (; next < batch->header().next_offset().value(); ++next) {
          if (batch->header().attributes.control()) lost.push_back(next);
        }
      }
    }
    EXPECT_GE(next, kBatches);
    return lost;
  }
  // A consumer of broker 1 gets the records before `gap`, and does not pass it.
  void expect_wait_at(std::int64_t gap) {
    ASSERT_TRUE(cluster_.eventually([&] {
      cluster_.world.run_for(100ms);
      return part_of(cluster_.fetch(1, "t", gap), 0).error_code ==
             wire::ErrorCode::kReplicaNotAvailable;
    }));
    cluster_.world.run_for(60s);
    const auto records = part_of(cluster_.fetch(1, "t", 0), 0).records;
    EXPECT_EQ(records.value_or(base::ByteChain()).size(),
              static_cast<std::size_t>(gap) * (whole_.size() / kBatches));
    EXPECT_EQ(part_of(cluster_.fetch(1, "t", gap), 0).error_code,
              wire::ErrorCode::kReplicaNotAvailable);
  }
  // Reading a replica is also what finds its damage.
  void expect_all_whole() {
    EXPECT_TRUE(cluster_.eventually([&] {
      cluster_.world.run_for(500ms);
      return leader() != 0 && cluster_.isr(leader(), "t").size() == replicas_.size() &&
             std::ranges::all_of(replicas_,
                                 [&](int id) { return cluster_.bytes(id, "t") == whole_; });
    }));
    for (const int id : replicas_) EXPECT_EQ(health(id).of(HealthKind::kRecordsDropped).count, 0U);
  }
  Health health(int id) {
    return sim::run_task(cluster_.world, cluster_.machine(id).loop(0),
                         cluster_.broker(id).health());
  }
  void start(int id) {
    cluster_.restart(id);
    ASSERT_TRUE(cluster_.eventually([&] { return cluster_.serves(id); }));
  }

  TestCluster cluster_{TestCluster::Settings{{"moldau.tail.cache.bytes", "0"}}};
  Ids replicas_;
  std::string whole_;
};

// Guards: different-damage
TEST_F(DifferentDamage, TheLeadersLiesBeforeTheFollowers) {
  begin({1, 2});
  spoil(1, {3, 4, 9});
  spoil(2, {5, 15, 19});
  EXPECT_EQ(skipped(), Offsets());
  expect_all_whole();
}

// Guards: different-damage
TEST_F(DifferentDamage, TheFollowerFindsItsOwnFirst) {
  begin({1, 2});
  spoil(1, {15});
  spoil(2, {3});
  static_cast<void>(cluster_.bytes(2, "t"));
  cluster_.world.run_for(5s);
  EXPECT_EQ(skipped(), Offsets());
  expect_all_whole();
}

// Guards: different-damage
TEST_F(DifferentDamage, ThreeEligibleReplicasDoNotWaitForEachOther) {
  begin({1, 2, 3}, {{"min.insync.replicas", "3"}});
  spoil(1, {2, 3, 19});
  spoil(2, {3, 4, 19});
  spoil(3, {2, 4});
  for (const int id : replicas_) static_cast<void>(cluster_.bytes(id, "t"));
  EXPECT_EQ(skipped(), Offsets());
  expect_all_whole();
}

TEST_F(DifferentDamage, OnlyTheRecordThatAllHaveLostIsSkipped) {
  begin({1, 2});
  spoil(1, {5, 6, 7});
  spoil(2, {6, 12});
  for (const int id : replicas_) static_cast<void>(cluster_.bytes(id, "t"));
  EXPECT_EQ(skipped(), Offsets{6});
  ASSERT_TRUE(cluster_.eventually([&] {
    return leader() != 0 && cluster_.isr(leader(), "t") == replicas_ &&
           cluster_.partition(1, "t")->log()->wanted().empty() &&
           cluster_.partition(2, "t")->log()->wanted().empty();
  }));
  const std::size_t size = whole_.size() / kBatches;
  for (const int id : replicas_) {
    EXPECT_TRUE(cluster_.bytes(id, "t").starts_with(whole_.substr(0, 6 * size)));
    EXPECT_TRUE(cluster_.bytes(id, "t").ends_with(whole_.substr(7 * size)));
  }
}

// Guards: different-damage
TEST_F(DifferentDamage, AReplicaThatReturnsFillsTheHolesOfThoseThatWentOn) {
  begin({1, 2}, {{"min.insync.replicas", "1"}});
  cluster_.stop(2);
  spoil(1, {8});
  spoil(2, {2});
  expect_wait_at(8);
  // The stop empties the journal, whose replay would bring the record back.
  cluster_.stop(1);
  start(1);
  cluster_.crash(1, sim::CrashKind::kPower);
  start(1);
  expect_wait_at(8);
  start(2);
  EXPECT_EQ(skipped(), Offsets());
  expect_all_whole();
}

// Guards: different-damage
TEST_F(DifferentDamage, AFollowerThatCopiedAPlaceholderGetsTheRecordToo) {
  begin({1, 2, 3}, {{"min.insync.replicas", "1"}}, 1);  // too small for a placeholder's record
  cluster_.stop(3);
  spoil(1, {8});
  cluster_.stop(2);
  cluster_.restart(2, "/data/t-0");
  ASSERT_TRUE(cluster_.eventually([&] {
    return cluster_.world.marks().contains("last replica leads with a loss") &&
           cluster_.isr(1, "t").size() == 2;
  }));
  expect_wait_at(8);
  start(3);
  EXPECT_EQ(skipped(), Offsets());
  expect_all_whole();
}

// Guards: set-aside
TEST_F(DifferentDamage, WhatAnUncleanLeaderLacksIsSetAsideUntilTheFileIsRemoved) {
  begin({1, 2}, {{"min.insync.replicas", "1"}, {"unclean.leader.election.enable", "true"}});
  cluster_.stop(2);
  for (int i = 0; i < 5; ++i) ASSERT_EQ(cluster_.produce(1, "t"), wire::ErrorCode::kNone);
  const std::string tail = cluster_.bytes(1, "t").substr(whole_.size());
  cluster_.stop(1);
  start(2);
  wire::ElectLeadersRequest request;
  request.election_type = 1;
  request.topic_partitions = std::nullopt;
  cluster_.ask<wire::ElectLeadersResponse>(2, request);
  ASSERT_TRUE(cluster_.eventually([&] { return cluster_.leads(2, "t"); }));
  start(1);
  ASSERT_TRUE(cluster_.eventually([&] { return cluster_.isr(2, "t") == replicas_; }));
  cluster_.world.run_for(2s);
  const std::string said = health(1).sentence(HealthKind::kRecordsDropped);
  ASSERT_TRUE(said.contains("offsets 20 to 24 of t-0 in /data/t-0.20-24.")) << said;
  const std::string path = cluster_.broker(1).storage().dropped_files().at(0).path;
  sim::Node& node = cluster_.machine(1);
  const auto kept = sim::run_task(cluster_.world, node.loop(0), rt::read_file(node.disk(), path));
  EXPECT_TRUE(kept.value().text() == tail);
  ASSERT_TRUE(sim::run_task(cluster_.world, node.loop(0), node.disk().remove(path)));
  cluster_.world.run_for(2s);
  EXPECT_EQ(health(1).of(HealthKind::kRecordsDropped).count, 0U);
}

TEST_F(DifferentDamage, AFailoverLeavesOnlyUnconfirmedRecords) {
  begin({1, 2, 3});
  cluster_.isolate(1);
  ASSERT_EQ(cluster_.produce(1, "t", {}, 1), wire::ErrorCode::kNone);
  cluster_.crash(1);
  cluster_.isolate(1, false);
  ASSERT_TRUE(cluster_.eventually([&] { return leader() != 0; }));
  start(1);
  expect_all_whole();
  cluster_.world.run_for(2s);
  EXPECT_EQ(health(1).of(HealthKind::kRecordsUnconfirmed).count, 1U);
}

}  // namespace different_damage
}  // namespace moldau::broker::testing
