#include "replication/absent_keys.h"

#include <gtest/gtest.h>

#include "record/builder.h"
#include "storage/table_test.h"

namespace moldau::broker {
namespace {

class AbsentKeysTest : public ::testing::Test {
 protected:
  static record::BatchView placed(int offset, record::StoredBatch batch) {
    batch.assign(base::Offset(offset), base::LeaderEpoch(0));
    return record::BatchView::parse(batch.flatten()).value();
  }
  static record::BatchView value(int offset, const std::string& key, int producer = -1) {
    return placed(offset, storage::testing::table_write(key, "v", base::Timestamp(1), producer));
  }
  static record::BatchView tombstone(int offset, const std::string& key) {
    return placed(offset, storage::testing::table_write(key, std::nullopt, base::Timestamp(1)));
  }
  static record::BatchView marker(int offset, int producer, bool committed) {
    return placed(offset, storage::testing::table_marker(producer, committed, base::Timestamp(1)));
  }
  void add(const std::vector<record::BatchView>& batches, int purged_upto = 0) {
    for (const auto& batch : batches) keys_.add(batch, base::Offset(purged_upto));
  }

  AbsentKeys keys_;
};

// Guards: set-aside
TEST_F(AbsentKeysTest, OnlyALaterRecordOfTheKeyExplainsOne) {
  add({value(1, "a"), value(3, "a")});
  keys_.explain_by(value(2, "a"));
  keys_.explain_by(value(4, "b"));
  EXPECT_EQ(keys_.last_offset(), base::Offset(3));
  keys_.explain_by(tombstone(5, "a"));
  EXPECT_EQ(keys_.size(), 0U);
}

TEST_F(AbsentKeysTest, OnlyAPurgedTombstoneNeedsNoSuccessor) {
  add({value(1, "a"), tombstone(2, "a"), tombstone(3, "b")}, 3);
  EXPECT_EQ(keys_.size(), 1U);
  EXPECT_EQ(keys_.last_offset(), base::Offset(3));
}

// Guards: set-aside
TEST_F(AbsentKeysTest, AnAbortExplainsOnlyItsOwnTransaction) {
  add({value(1, "a", 7), marker(2, 7, true), value(3, "a", 7), marker(4, 7, false),
       value(5, "b", 7)});
  keys_.explain_by(marker(4, 7, false));
  EXPECT_EQ(keys_.last_offset(), base::Offset(5));
  EXPECT_TRUE(keys_.awaits_marker());
  keys_.explain_by(marker(6, 7, false));
  EXPECT_FALSE(keys_.awaits_marker());
  EXPECT_EQ(keys_.last_offset(), base::Offset(1));
}

TEST_F(AbsentKeysTest, NothingExplainsARecordWithoutAKey) {
  record::CodecContexts contexts;
  record::BatchBuilder builder({});
  ASSERT_TRUE(builder.add({.timestamp = base::Timestamp(1), .value = base::as_bytes("v")}));
  add({placed(1, *builder.finish(contexts))});
  keys_.explain_by(value(2, "a"));
  EXPECT_EQ(keys_.last_offset(), base::Offset(1));
}

TEST_F(AbsentKeysTest, NothingExplainsADamagedBatch) {
  record::StoredBatch damaged = value(1, "a").stored();
  ++damaged.header.crc;
  add({placed(1, damaged)});
  keys_.explain_by(value(2, "a"));
  EXPECT_EQ(keys_.last_offset(), base::Offset(1));
}

}  // namespace
}  // namespace moldau::broker
