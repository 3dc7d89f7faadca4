#include "replication/record_rules.h"

#include <gtest/gtest.h>

namespace moldau::broker {
namespace {

record::BatchHeader sent_by(std::int64_t producer, std::int16_t epoch, std::int32_t sequence) {
  record::BatchHeader header;
  header.producer_id = base::ProducerId(producer);
  header.producer_epoch = base::ProducerEpoch(epoch);
  header.base_sequence = base::Sequence(sequence);
  return header;
}

TEST(PostponedBatchesTest, HoldBackOnlyTheLaterBatchesOfTheSameProducerAndEpoch) {
  const base::Instant now;
  PostponedBatches postponed;
  postponed.postpone(sent_by(-1, -1, -1), now);
  EXPECT_TRUE(postponed.empty());
  postponed.postpone(sent_by(7, 0, INT32_MAX - 1), now);
  EXPECT_TRUE(postponed.overtakes(sent_by(7, 0, 3), now)) << "the numbers have begun again";
  EXPECT_FALSE(postponed.overtakes(sent_by(7, 0, 3), now + PostponedBatches::kKeptFor));
  EXPECT_FALSE(postponed.overtakes(sent_by(7, 1, 3), now));
  EXPECT_FALSE(postponed.overtakes(sent_by(8, 0, 3), now));
  EXPECT_FALSE(postponed.overtakes(sent_by(7, 0, INT32_MAX - 9), now));
  postponed.settle(sent_by(7, 0, INT32_MAX - 9));
  EXPECT_FALSE(postponed.empty());
  postponed.settle(sent_by(7, 0, INT32_MAX - 1));
  EXPECT_TRUE(postponed.empty());
}

TEST(PostponedBatchesTest, ForgetTheOldestBeyondTheirLimit) {
  base::Instant now;
  PostponedBatches postponed;
  for (std::int64_t id = 0; std::cmp_less_equal(id, PostponedBatches::kProducersMax); ++id) {
    now = now + std::chrono::milliseconds(1);
    postponed.postpone(sent_by(id, 0, 0), now);
  }
  EXPECT_FALSE(postponed.overtakes(sent_by(0, 0, 1), now));
  EXPECT_TRUE(postponed.overtakes(sent_by(1, 0, 1), now));
}

}  // namespace
}  // namespace moldau::broker
