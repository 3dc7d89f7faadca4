// Three whole nodes on disks that are full, or have no room for a second copy of a log.
#include "node/cluster_test.h"
#include "sim_runtime/file_system.h"
#include "storage/aside_file.h"
#include "wire/alter_partition_reassignments_request.h"
#include "wire/alter_partition_reassignments_response.h"
#include "wire/delete_records_request.h"
#include "wire/delete_records_response.h"

namespace moldau::broker::testing {
namespace tight_disk {

using Ids = TestCluster::Ids;
constexpr wire::ErrorCode kOk = wire::ErrorCode::kNone;

class TightDisk : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kReserve = 1 << 20;
  static constexpr std::size_t kValueBytes = 100'000;

  void leave_free(int id, std::uint64_t bytes) {
    sim::Node& node = cluster_.machine(id);
    node.disk_options().capacity_bytes = node.file_system().used_bytes() + bytes;
  }
  void await_isr(int leader, const Ids& isr) {
    ASSERT_TRUE(cluster_.eventually([&] { return cluster_.isr(leader, "t") == isr; }, 25s));
  }
  // Without bytes it is a tombstone.
  void put(const std::string& key, std::size_t bytes, int leader = 1) {
    record::BatchBuilder builder({.size_max = 2 << 20});
    const std::string value(bytes, 'v');
    ASSERT_TRUE(
        builder.add({.timestamp = cluster_.machine(leader).loop(0).wall_now(),
                     .key = base::as_bytes(key),
                     .value = bytes == 0 ? std::nullopt : std::optional(base::as_bytes(value))}));
    record::CodecContexts contexts;
    auto request = TestNode::produce_request("t", {{0, builder.finish(contexts)->flatten()}}, -1);
    const auto response =
        cluster_.ask<wire::ProduceResponse>(leader, request, kTestedProduceVersion);
    ASSERT_EQ(response.responses.at(0).partition_responses.at(0).error_code, kOk);
  }
  void fill_and_stop_third(TestCluster::Settings configs) {
    configs["segment.bytes"] = "1048576";
    cluster_.create("t", {1, 2, 3}, configs);
    for (int i = 0; i < 40; ++i) put("key-" + std::to_string(i), kValueBytes);
    cluster_.stop(3);
    leave_free(3, 3 * kReserve);
  }
  void expect_one_copy_on_third() {
    ASSERT_TRUE(cluster_.eventually([&] { return cluster_.log.contains("drops the offsets"); }));
    await_isr(1, {1, 2, 3});
    cluster_.world.run_for(3s);
    EXPECT_TRUE(cluster_.broker(3).storage().aside_files().empty());
    EXPECT_FALSE(cluster_.log.contains("records are refused") ||
                 cluster_.log.contains("free some space; trying again"));
  }
  void keep_replicas_2_and_3() {
    wire::AlterPartitionReassignmentsRequest request;
    request.timeout_ms = 20s;
    request.topics.emplace_back().name = base::TopicName("t");
    request.topics.back().partitions.emplace_back().replicas = {base::BrokerId(2),
                                                                base::BrokerId(3)};
    cluster_.ask<wire::AlterPartitionReassignmentsResponse>(2, request);
  }
  void expect_isr_to_rest() {
    cluster_.world.run_for(6s);
    ASSERT_NE(cluster_.produce(1, "t", {.value_bytes = kValueBytes}, -1, 3s), kOk);
    cluster_.world.run_for(50s);
    const auto epoch = [&] {
      return cluster_.partition(1, "t")->replica()->partition_epoch().value();
    };
    const int before = epoch();
    cluster_.world.run_for(50s);
    EXPECT_EQ(epoch(), before);
    EXPECT_EQ(cluster_.produce(1, "t"), wire::ErrorCode::kNotEnoughReplicas);
    for (const int id : {2, 3}) leave_free(id, 3 * kReserve);
    await_isr(1, {1, 2, 3});
  }
  std::string finding(int id, HealthKind kind) {
    return sim::run_task(cluster_.world, cluster_.machine(id).loop(0), cluster_.broker(id).health())
        .sentence(kind);
  }

  TestCluster cluster_{
      TestCluster::Settings{{"moldau.disk.reserve.bytes", std::to_string(kReserve)},
                            {"log.cleaner.backoff.ms", "500"},
                            {"log.retention.check.interval.ms", "5000"}}};
};

// Guards: set-aside
TEST_F(TightDisk, ACompactedLogIsCopiedAfreshInTheSpaceOfTheOldOne) {
  fill_and_stop_third({{"cleanup.policy", "compact"},
                       {"segment.ms", "1000"},
                       {"min.cleanable.dirty.ratio", "0"},
                       {"delete.retention.ms", "1000"}});
  put("key-17", 0);
  for (int i = 0; i < 4; ++i) {
    cluster_.world.run_for(2s);
    put("other", 1);
  }
  cluster_.restart(3);
  expect_one_copy_on_third();
  const std::string since = cluster_.log.substr(cluster_.log.find("drops the offsets"));
  EXPECT_FALSE(since.contains("compacted /data/t-0 up to offset 2")) << "in the middle of the copy";
  const std::string copy = cluster_.bytes(3, "t");
  EXPECT_TRUE(copy.contains("key-16"));
  EXPECT_FALSE(copy.contains("key-17"));
}

TEST_F(TightDisk, ALogWithoutItsFirstSegmentIsNotKeptTwice) {
  fill_and_stop_third({});
  cluster_.restart(3, "/data/t-0/00000000000000000000.log");
  expect_one_copy_on_third();
  EXPECT_TRUE(cluster_.bytes(3, "t") == cluster_.bytes(1, "t"));
}

TEST_F(TightDisk, AReplicaThatWasMovedAwayLeavesNoStray) {
  cluster_.create("t", {1, 2, 3}, {{"internal.segment.bytes", "200"}});
  for (int i = 0; i < 5; ++i) put("shared", 1);
  cluster_.stop(1);
  keep_replicas_2_and_3();
  cluster_.restart(1);
  cluster_.world.run_for(15s);
  ASSERT_TRUE(cluster_.world.marks().contains("directory set aside"));
  EXPECT_EQ(finding(1, HealthKind::kDeletionOwed), "");
}

// Guards: set-aside
TEST_F(TightDisk, AStrayStaysWhileTheLeaderHasTheOnlyOtherCopy) {
  cluster_.create("t", {1, 2, 3});
  put("shared", 1);
  cluster_.stop(1);
  keep_replicas_2_and_3();
  cluster_.crash(3);
  // Broker 3 leaves the ISR only when there is a quorum again, and no comparison may come first.
  cluster_.world.refuse(cluster_.machine(1), cluster_.machine(2), 9092, true);
  cluster_.restart(1);
  await_isr(2, {2});
  cluster_.world.run_for(1s);
  cluster_.world.refuse(cluster_.machine(1), cluster_.machine(2), 9092, false);
  cluster_.world.run_for(90s);
  EXPECT_EQ(cluster_.broker(1).storage().aside_files().size(), 1U);
  cluster_.restart(3);
  EXPECT_TRUE(
      cluster_.eventually([&] { return cluster_.broker(1).storage().aside_files().empty(); }));
}

TEST_F(TightDisk, AStrayIsComparedAcrossBatchesThatExceedOneRead) {
  cluster_.create("t", {1, 2, 3}, {{"max.message.bytes", "2000000"}});
  for (const std::size_t bytes : {1U, 1'100'000U, 1U}) put("shared", bytes);
  cluster_.stop(1);
  keep_replicas_2_and_3();
  cluster_.restart(1);
  cluster_.world.run_for(15s);
  ASSERT_TRUE(cluster_.world.marks().contains("directory set aside"));
  EXPECT_TRUE(cluster_.broker(1).storage().aside_files().empty());
}

// Guards: set-aside
TEST_F(TightDisk, WhatOnlyAStrayHasStaysOnAFullDiskAndIsNamed) {
  cluster_.create("t", {1, 2, 3});
  put("shared", kValueBytes);
  cluster_.isolate(1);
  ASSERT_EQ(cluster_.produce(1, "t", {}, 1), kOk);
  cluster_.crash(1);
  await_isr(2, {2, 3});
  cluster_.isolate(1, false);
  ASSERT_EQ(cluster_.produce(2, "t", {.value_bytes = 11}), kOk);
  keep_replicas_2_and_3();
  cluster_.restart(1);
  cluster_.world.run_for(15s);
  leave_free(1, kReserve / 2);
  cluster_.world.run_for(10s);
  const std::string said = finding(1, HealthKind::kDiskFull);
  EXPECT_TRUE(said.contains("take " + std::to_string(batch_of({}).size()) + " bytes (t-0."))
      << said;
}

// Broker 1 is down with a table that has a segment for each key, and returns after a move.
class StrayTable : public TightDisk {
 protected:
  using Kinds = std::vector<storage::AsideFile::Kind>;

  void SetUp() override {
    cluster_.create("t", {1, 2},
                    {{"cleanup.policy", "compact"},
                     {"min.insync.replicas", "1"},
                     {"internal.segment.bytes", "300"},
                     {"min.cleanable.dirty.ratio", "0"},
                     {"delete.retention.ms", "1000"}});
    for (const char* key : {"a", "b", "c", "d"}) put(key, 200);
    cluster_.world.run_for(2s);
    cluster_.stop(1);
  }
  void put_and_compact(const std::string& key, std::size_t bytes) {
    ASSERT_TRUE(cluster_.eventually([&] { return cluster_.leads(2, "t"); }));
    put(key, bytes, 2);
    for (int i = 0; i < 4; ++i) {
      put("other", 200, 2);
      cluster_.world.run_for(2s);
    }
  }
  void move_and_return() {
    keep_replicas_2_and_3();
    await_isr(2, {2, 3});
    cluster_.restart(1);
    ASSERT_TRUE(cluster_.eventually(
        [&] { return cluster_.world.marks().contains("directory set aside"); }));
  }
  Kinds kept() {
    cluster_.world.run_for(15s);
    Kinds kinds;
    for (const auto& file : cluster_.broker(1).storage().aside_files()) kinds.push_back(file->kind);
    return kinds;
  }
};

// Guards: set-aside
TEST_F(StrayTable, KeepsASegmentThatWasRemovedFromTheOtherReplica) {
  cluster_.stop(2);
  cluster_.restart(2, "/data/t-0/00000000000000000001.log");
  put_and_compact("c", 200);
  move_and_return();
  EXPECT_EQ(kept(), Kinds{storage::AsideFile::Kind::kDropped});
  put_and_compact("d", 0);
  leave_free(1, kReserve);
  EXPECT_EQ(kept(), Kinds{storage::AsideFile::Kind::kDropped});
  EXPECT_TRUE(finding(1, HealthKind::kRecordsDropped).contains("t-0.1-1."));
}

TEST_F(StrayTable, LosesWhatWasOverwritten) {
  put_and_compact("b", 200);
  put_and_compact("never written", 0);
  move_and_return();
  EXPECT_EQ(kept(), Kinds{});
}

// Guards: set-aside
TEST_F(StrayTable, KeepsWhatMayHaveBeenDeletedInAFileThatExpiresOrMakesWay) {
  put_and_compact("b", 0);
  move_and_return();
  EXPECT_EQ(kept(), Kinds{storage::AsideFile::Kind::kUnconfirmed});
  leave_free(1, kReserve);
  EXPECT_EQ(kept(), Kinds{});
}

TEST_F(TightDisk, AFullLeaderStaysOutsideAndReturnsWithoutAWrite) {
  cluster_.create("t", {1, 2, 3});
  put("key", 1);
  leave_free(1, kReserve / 2);
  cluster_.world.run_for(6s);
  ASSERT_NE(cluster_.produce(1, "t"), kOk);
  cluster_.world.run_for(40s);
  EXPECT_EQ(cluster_.isr(2, "t"), (Ids{2, 3}));
  leave_free(1, 3 * kReserve);
  await_isr(2, {1, 2, 3});
}

TEST_F(TightDisk, AFullLeaderIsNotSpareIfCommitsNeedItsRack) {
  cluster_.world.run_for(5s);  // until the controllers have registered
  cluster_.create("t", {1, 2, 3}, {{"moldau.min.insync.racks", "3"}});
  put("key", 1);
  leave_free(1, kReserve / 2);
  cluster_.world.run_for(6s);
  ASSERT_NE(cluster_.produce(1, "t"), kOk);
  cluster_.world.run_for(40s);
  EXPECT_EQ(cluster_.isr(1, "t"), (Ids{1, 2, 3}));
}

TEST_F(TightDisk, AFullFollowerHoldsUpNoWriteAndNoDeletion) {
  cluster_.create("t", {1, 2, 3}, {{"segment.bytes", "1048576"}});
  for (int i = 0; i < 30; ++i) put("key", kValueBytes);
  leave_free(3, kReserve / 2);
  cluster_.world.run_for(6s);
  ASSERT_EQ(cluster_.produce(1, "t", {.value_bytes = kValueBytes}, -1, 3s), kOk);
  EXPECT_EQ(cluster_.isr(1, "t"), (Ids{1, 2}));
  for (const int offset : {1, 25}) {
    wire::DeleteRecordsRequest request;
    request.timeout_ms = 5s;
    request.topics.emplace_back().name = base::TopicName("t");
    request.topics.back().partitions.emplace_back().offset = base::Offset(offset);
    const auto response = cluster_.ask<wire::DeleteRecordsResponse>(1, request);
    EXPECT_EQ(response.topics.at(0).partitions.at(0).error_code, kOk);
  }
  await_isr(1, {1, 2, 3});
}

TEST_F(TightDisk, RetentionFreesTheFollowersThatHoldTheHighWatermarkBack) {
  cluster_.create("t", {1, 2, 3}, {{"retention.ms", "40000"}, {"min.insync.replicas", "2"}});
  for (int i = 0; i < 30; ++i) put("key", kValueBytes);
  for (const int id : {2, 3}) leave_free(id, kReserve / 2);
  cluster_.world.run_for(6s);
  ASSERT_NE(cluster_.produce(1, "t", {.value_bytes = kValueBytes}, -1, 3s), kOk);
  cluster_.world.run_for(30s);
  EXPECT_TRUE(cluster_.bytes(2, "t").contains("key"));
  await_isr(1, {1, 2, 3});
  EXPECT_EQ(cluster_.produce(1, "t"), kOk);
}

TEST_F(TightDisk, TheIsrRestsWhileTheFollowersAreFull) {
  cluster_.create("t", {1, 2, 3}, {{"min.insync.replicas", "2"}});
  put("key", 1);
  for (const int id : {2, 3}) leave_free(id, kReserve / 2);
  expect_isr_to_rest();
}

TEST_F(TightDisk, TheIsrRestsWhileOneFullFollowerIsAheadOfTheOther) {
  cluster_.create("t", {1, 2, 3}, {{"min.insync.replicas", "3"}});
  put("key", 1);
  leave_free(3, kReserve / 2);
  cluster_.world.run_for(6s);
  ASSERT_NE(cluster_.produce(1, "t", {.value_bytes = kValueBytes}, -1, 3s), kOk);
  leave_free(2, kReserve / 2);
  expect_isr_to_rest();
}

TEST_F(TightDisk, TheLeadershipRestsWhileAllDisksAreFull) {
  cluster_.create("t", {1, 2, 3});
  put("key", 1);
  for (const int id : {1, 2, 3}) leave_free(id, kReserve / 2);
  cluster_.world.run_for(6s);
  ASSERT_NE(cluster_.produce(1, "t"), kOk);
  for (int i = 0; i < 8; ++i) {
    cluster_.world.run_for(5s);
    ASSERT_EQ(cluster_.produce(2, "t"), wire::ErrorCode::kKafkaStorageError);
  }
  for (const int id : {1, 3}) leave_free(id, 3 * kReserve);
  await_isr(2, {1, 2, 3});
  ASSERT_NE(cluster_.produce(2, "t"), kOk);
  cluster_.world.run_for(2s);
  EXPECT_EQ(cluster_.produce(cluster_.leads(1, "t") ? 1 : 3, "t"), kOk);
}

}  // namespace tight_disk
}  // namespace moldau::broker::testing
