// Damage in the two fields of a batch that no checksum covers, leader epoch and base offset, and in
// the timestamp, which a start reads without the checksum.
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage::testing {
namespace {

class HeaderDamage : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kOffsetLowByte = 7;
  static constexpr std::uint64_t kEpochHighByte = 12;
  static constexpr std::uint64_t kEpochLowByte = 15;

  void start() {
    world_.options().store.tail_cache_bytes_max = 0;
    world_.start();
    log_ = world_.open("t", 0, {.index_interval_bytes = 1});
  }
  void write_and_stop(const std::vector<int>& epochs) {
    start();
    for (const int epoch : epochs) ASSERT_TRUE(world_.append(*log_, {}, LeaderEpoch(epoch)));
    ASSERT_TRUE(world_.durable(*log_));
    ASSERT_TRUE(world_.stop());
  }
  // Turns the bit of value 16.
  void turn(std::size_t batch, std::uint64_t byte) {
    turn_bits(world_, "t-0/00000000000000000000.log", batch * make_batch({}).size() + byte);
  }
  ReadResult read(Offset from, std::size_t bytes_max) {
    const ReadRequest request{.from = from,
                              .upto = log_->end_offset(),
                              .bytes_max = bytes_max,
                              .at_least_one_batch = true};
    return world_.run(0, log_->read(request)).value();
  }
  // In one read, and batch by batch.
  void expect_served(const std::vector<int>& epochs) {
    for (const std::size_t bytes_max : {10'000U, 1U}) {
      std::vector<int> served;
      for (Offset from(0); from < log_->end_offset();) {
        const ReadResult part = read(from, bytes_max);
        ASSERT_GT(part.next_offset, from);
        from = part.next_offset;
        record::BatchIterator batches(part.batches.flatten());
        while (const auto batch = batches.next().value_or(std::nullopt)) {
          EXPECT_TRUE(batch->check_crc());
          served.push_back(batch->header().partition_leader_epoch.value());
        }
      }
      EXPECT_EQ(served, epochs) << bytes_max;
    }
    EXPECT_FALSE(log_->lost_from());
  }

  World world_{1};
  Log* log_ = nullptr;
};

TEST_F(HeaderDamage, ATurnedEpochIsNeitherBelievedNorServed) {
  const std::vector<int> epochs{2, 2, 2, 18, 19, 19, 40};
  write_and_stop(epochs);
  for (std::size_t batch = 0; batch < epochs.size(); ++batch) {
    for (const std::uint64_t byte : {kEpochHighByte, kEpochLowByte}) {
      SCOPED_TRACE(::testing::Message() << "batch " << batch << " byte " << byte);
      turn(batch, byte);
      start();
      expect_served(epochs);
      EXPECT_EQ(log_->latest_epoch(), LeaderEpoch(40));
      world_.crash(sim::CrashKind::kProcess);
      start();
      expect_served(epochs);
      EXPECT_EQ(log_->latest_epoch(), LeaderEpoch(40));
      ASSERT_TRUE(world_.stop());
      turn(batch, byte);
    }
  }
}

TEST_F(HeaderDamage, BatchesThatAgreeOutvoteTheCheckpointFile) {
  const std::vector<int> epochs{2, 2, 2, 5, 5};
  write_and_stop(epochs);
  ASSERT_TRUE(world_.run(
      0, rt::write_file_atomically(world_.node->disk(), "/data/t-0/leader-epoch-checkpoint",
                                   base::SharedBytes::copy_of("0\n2\n3 0\n5 3\n"))));
  start();
  expect_served(epochs);
}

// One turned bit makes the 7 a 3, which displaces the entries before it.
TEST_F(HeaderDamage, ADamagedCheckpointFileDoesNotMakeEpochsFall) {
  const std::vector<int> epochs{2, 4, 4, 5, 6, 7, 7, 8};
  write_and_stop(epochs);
  ASSERT_TRUE(
      world_.run(0, rt::write_file_atomically(
                        world_.node->disk(), "/data/t-0/leader-epoch-checkpoint",
                        base::SharedBytes::copy_of("0\n6\n2 0\n4 1\n5 3\n6 4\n3 5\n8 7\n"))));
  start();
  expect_served(epochs);
}

TEST_F(HeaderDamage, ABatchWithoutAnEpochStaysAsItIs) {
  const std::vector<int> epochs{-1, 2, -1, 2};
  write_and_stop(epochs);
  start();
  expect_served(epochs);
}

TEST_F(HeaderDamage, ALoweredOffsetAtAnIndexEntryIsNotSkippedInSilence) {
  write_and_stop(std::vector<int>(30, 0));
  turn(20, kOffsetLowByte);
  start();
  read(Offset(20), 10'000);
  EXPECT_EQ(log_->lost_from(), Offset(20));
}

TEST_F(HeaderDamage, ATimestampThatIsTurnedAheadDoesNotStopRetention) {
  constexpr std::uint64_t kLargestTimestampHighByte = 35;
  const LogOptions kept{.retention_time = base::Milliseconds64(600'000)};
  world_.options().retention_interval = base::Milliseconds64(10'000);
  world_.start();
  log_ = world_.open("t", 0, kept);
  ASSERT_TRUE(world_.append(*log_, {.timestamp = now_of(world_)}));
  ASSERT_TRUE(world_.append(*log_, {.timestamp = now_of(world_)}));
  ASSERT_TRUE(world_.durable(*log_));
  ASSERT_TRUE(world_.stop());
  turn(0, kLargestTimestampHighByte);
  world_.start();
  log_ = world_.open("t", 0, kept);
  Log* const ahead = world_.open("ahead", 0, kept, 2);
  ASSERT_TRUE(world_.append(*ahead, {.timestamp = now_of(world_) + 86'400'000}));
  ASSERT_TRUE(world_.run(0, log_->prepare()));
  for (Log* log : {log_, ahead}) {
    ASSERT_TRUE(log->roll());
    fill(world_, *log, 1);
    log->set_high_watermark(log->end_offset());
  }
  world_.simulation.run_for(std::chrono::minutes(30));
  EXPECT_EQ(log_->log_start_offset(), Offset(3));
  EXPECT_EQ(ahead->log_start_offset(), Offset(0)) << "its producer has chosen that time";
  EXPECT_FALSE(ahead->is_damaged());
}

}  // namespace
}  // namespace moldau::storage::testing
