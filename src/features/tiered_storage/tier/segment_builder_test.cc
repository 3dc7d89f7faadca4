// Which producers a segment's index and its manifest keep.
#include "tier/segment_builder.h"

#include <cstdint>

#include <gtest/gtest.h>

#include "record/builder.h"

namespace moldau::tier {
namespace {

base::SharedBytes one_record_batch(const record::BuilderOptions& options) {
  record::BatchBuilder builder(options);
  EXPECT_TRUE(builder.add({.timestamp = base::Timestamp(1), .value = base::as_bytes("v")}));
  record::CodecContexts contexts;
  return builder.finish(contexts).value().flatten();
}

// A transaction begins at offset 0 in epoch 1. The next segment has somebody else's batch.
class SegmentAfterOpenTransaction : public ::testing::Test {
 protected:
  SegmentAfterOpenTransaction() {
    build(0, {.leader_epoch = base::LeaderEpoch(1),
              .producer_id = base::ProducerId(7),
              .producer_epoch = base::ProducerEpoch(0),
              .base_sequence = base::Sequence(0),
              .transactional = true});
  }

  void build(std::int32_t fork_epoch, record::BuilderOptions options) {
    options.base_offset = manifest_.end;
    SegmentBuilder builder(manifest_, producers_, {.first_own = base::LeaderEpoch(fork_epoch)},
                           1'000);
    ASSERT_TRUE(builder.add(one_record_batch(options)));
    static_cast<void>(builder.finish({.base = options.base_offset}, {}, base::Timestamp(1)));
  }

  Manifest manifest_{.end = base::Offset(0)};
  logstate::ProducerState producers_;
};

// A cut builds its last segment with a manifest that has no epochs. The fork would not abort a
// transaction that it has forgotten, and would give its records as committed.
TEST_F(SegmentAfterOpenTransaction, KeepsItWithoutEarlierEpochs) {
  manifest_ = {.end = manifest_.end};
  build(0, {.leader_epoch = base::LeaderEpoch(1)});
  ASSERT_EQ(manifest_.open.size(), 1U);
  EXPECT_EQ(manifest_.open.front().producer_id, base::ProducerId(7));
}

TEST_F(SegmentAfterOpenTransaction, ForgetsItWithTheFirstBatchOfAFork) {
  build(3, {.leader_epoch = base::LeaderEpoch(2)});
  EXPECT_EQ(manifest_.open.size(), 1U);
  build(3, {.leader_epoch = base::LeaderEpoch(3)});
  EXPECT_TRUE(manifest_.open.empty());
}

// Regression: a restore served the aborted record (seed 40103 of the scenario `eras`).
TEST(SegmentAfterATrim, NotesTheAbortOfATransactionThatBeganBelowIt) {
  const base::ProducerId producer(7);
  Manifest manifest{.start = base::Offset(19), .end = base::Offset(20)};
  manifest.open.emplace_back(producer, base::Offset(19));
  logstate::ProducerState producers;
  SegmentBuilder builder(manifest, producers, {}, 1'000);
  record::BuilderOptions options;
  options.base_offset = manifest.end;
  ASSERT_TRUE(builder.add(one_record_batch(options)));
  const logstate::AbortedTxn aborted{
      .producer_id = producer, .first_offset = base::Offset(13), .last_offset = base::Offset(20)};
  static_cast<void>(builder.finish({.base = options.base_offset}, {aborted}, base::Timestamp(1)));
  EXPECT_EQ(manifest.late_aborts.size(), 1U);
}

}  // namespace
}  // namespace moldau::tier
