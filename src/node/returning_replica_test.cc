// A replica of a compacted topic is away while the others compact, catches up and leads.
#include "node/cluster_test.h"
#include "storage/table_test.h"
#include "wire/alter_partition_reassignments_request.h"
#include "wire/alter_partition_reassignments_response.h"
#include "wire/look_up_keys_request.h"
#include "wire/look_up_keys_response.h"

namespace moldau::broker::testing {
namespace {

class ReturningReplica : public ::testing::Test {
 protected:
  void create(TestCluster::Settings configs) {
    configs.insert({{"cleanup.policy", "compact"},
                    {"segment.ms", "500"},
                    {"min.cleanable.dirty.ratio", "0.001"}});
    cluster_.create("t", {1, 3, 2}, configs);
  }
  base::Timestamp now() { return cluster_.machine(2).loop(0).wall_now(); }
  void put(const std::string& key, const std::optional<std::string>& value) {
    const auto batch = storage::testing::table_write(key, value, now()).flatten();
    const auto response = cluster_.ask<wire::ProduceResponse>(
        leader_, TestNode::produce_request("t", {{0, batch}}), kTestedProduceVersion);
    ASSERT_EQ(response.responses.at(0).partition_responses.at(0).error_code,
              wire::ErrorCode::kNone);
  }
  // As a coordinator writes to __consumer_offsets.
  static rt::Task<bool> append_own(Partition* partition, record::StoredBatch batch) {
    OwnTerms terms;
    if (!batch.header.attributes.control()) {
      terms.guard = partition->transactions()
                        .begin_verification({.producer_id = batch.header.producer_id,
                                             .epoch = base::ProducerEpoch(0)})
                        .value();
    }
    co_return partition->append_own(std::move(batch), terms).has_value();
  }
  void append(record::StoredBatch batch) {
    Partition* partition = cluster_.partition(leader_, "t");
    rt::Loop& loop = cluster_.machine(leader_).loop(loop_of(partition->id(), 2));
    ASSERT_TRUE(sim::run_task(cluster_.world, loop, append_own(partition, std::move(batch))));
  }
  void put_in_transaction(const std::string& key, std::int64_t producer) {
    append(storage::testing::table_write(key, "x", now(), producer));
  }
  void end_transaction(std::int64_t producer, bool committed) {
    append(storage::testing::table_marker(producer, committed, now()));
  }
  void age(int rounds) {
    for (; rounds > 0; --rounds) {
      put("filler", "x");
      cluster_.world.run_for(700ms);
    }
  }
  void let_third_return_and_lead() {
    cluster_.restart(3);
    ASSERT_TRUE(cluster_.eventually([&] { return cluster_.isr(leader_, "t").size() == 3; }));
    cluster_.stop(1);
    ASSERT_TRUE(cluster_.eventually([&] { return cluster_.leads(3, "t"); }));
    leader_ = 3;
    cluster_.world.run_for(1s);
  }
  storage::testing::TableContent table(int id) {
    return storage::testing::table_in(base::SharedBytes::copy_of(cluster_.bytes(id, "t")));
  }
  std::string value_at(const std::string& key, base::Timestamp time) {
    wire::LookUpKeysRequest request;
    request.topic = base::TopicName("t");
    request.at = time;
    request.timeout_ms = 5s;
    request.keys.push_back({.key = base::SharedBytes::copy_of(key)});
    auto& asked = request.partitions.emplace_back();
    asked.partition_index = base::PartitionIndex(0);
    asked.below = base::kNoOffset;
    const auto found = cluster_.ask<wire::LookUpKeysResponse>(leader_, request).partitions.at(0);
    EXPECT_EQ(found.error_code, wire::ErrorCode::kNone);
    if (found.records.empty()) return found.past_removed ? "removed" : "absent";
    return std::string(found.records.front().value.value_or(base::SharedBytes()).text());
  }
  void set_dirty_ratio(const std::string& ratio) {
    wire::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = 2;
    resource.resource_name = "t";
    resource.configs.emplace_back().name = "min.cleanable.dirty.ratio";
    resource.configs.back().value = ratio;
    const auto response = cluster_.ask<wire::IncrementalAlterConfigsResponse>(leader_, request);
    ASSERT_EQ(response.responses.at(0).error_code, wire::ErrorCode::kNone);
  }

  TestCluster cluster_{TestCluster::Settings{{"log.cleaner.backoff.ms", "200"},
                                             {"log.retention.check.interval.ms", "500"},
                                             {"producer.id.expiration.ms", "1000"}}};
  int leader_ = 1;
};

// Guards: long-absence
TEST_F(ReturningReplica, BringsBackNothingThatWasDeletedOrAborted) {
  create({{"delete.retention.ms", "500"}});
  put("kept", "x");
  put_in_transaction("aborted", 7);
  put_in_transaction("aborted too", 8);
  put_in_transaction("committed", 9);
  put("deleted", "x");
  cluster_.stop(3);
  put("deleted", std::nullopt);
  for (const std::int64_t producer : {7, 8, 9}) end_transaction(producer, producer == 9);
  age(12);
  for (const int id : {1, 2}) {
    EXPECT_EQ(table(id).tombstones, 0U);
    EXPECT_EQ(table(id).markers, 1U) << "that of the committed record";
  }
  put_in_transaction("later", 7);
  end_transaction(7, true);
  let_third_return_and_lead();
  const storage::testing::KeyTable wanted{
      {"kept", "x"}, {"committed", "x"}, {"later", "x"}, {"filler", "x"}};
  EXPECT_EQ(table(3).values, wanted);
  const storage::Log& log = *cluster_.partition(3, "t")->log();
  EXPECT_EQ(log.last_stable_offset(), log.end_offset());
  EXPECT_TRUE(cluster_.world.marks().contains("dropped records kept"));
  cluster_.world.run_for(3s);
  const Health health =
      sim::run_task(cluster_.world, cluster_.machine(3).loop(0), cluster_.broker(3).health());
  EXPECT_GT(health.of(HealthKind::kRecordsUnconfirmed).count, 0U) << "a purge is no proof";
  EXPECT_EQ(health.of(HealthKind::kRecordsDropped).count, 0U);
}

// Guards: set-aside
TEST_F(ReturningReplica, KeepsNoAbortedRecordWhoseMarkerCompactionHasNotReached) {
  create({});
  put_in_transaction("aborted", 7);
  put_in_transaction("aborted too", 7);
  put("kept", "x");
  cluster_.stop(3);
  age(2);
  end_transaction(7, false);
  ASSERT_TRUE(cluster_.eventually([&] { return !cluster_.bytes(1, "t").contains("aborted"); }));
  wire::AlterPartitionReassignmentsRequest request;
  request.timeout_ms = 20s;
  request.topics.emplace_back().name = base::TopicName("t");
  request.topics.back().partitions.emplace_back().replicas = {base::BrokerId(1), base::BrokerId(2)};
  cluster_.ask<wire::AlterPartitionReassignmentsResponse>(1, request);
  cluster_.restart(3);
  cluster_.world.run_for(15s);
  ASSERT_TRUE(cluster_.world.marks().contains("directory set aside"));
  EXPECT_TRUE(cluster_.broker(3).storage().aside_files().empty());
}

TEST_F(ReturningReplica, GivesNoOlderValueForAPastThatItNeverHad) {
  create({{"moldau.lookup", "true"}});
  put("steady", "1");
  put("changed", "1");
  cluster_.stop(3);
  put("changed", "2");
  const base::Timestamp then = now();
  age(2);
  put("changed", "3");
  age(4);
  set_dirty_ratio("1");
  age(1);
  const base::Timestamp later = now();
  age(1);
  put("changed", "4");
  let_third_return_and_lead();
  EXPECT_EQ(value_at("changed", then), "removed");
  EXPECT_EQ(value_at("steady", then), "1");
  EXPECT_EQ(value_at("changed", later), "3") << "compaction has not passed that time";
}

}  // namespace
}  // namespace moldau::broker::testing
