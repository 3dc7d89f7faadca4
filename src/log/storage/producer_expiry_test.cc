// A log remembers a producer for producer.id.expiration.ms by the node's clock, whatever its
// records' timestamps are and whatever happens to the log meanwhile.
#include <functional>

#include <gtest/gtest.h>

#include "logstate/producer_snapshot.h"
#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

class ProducerExpiry : public ::testing::TestWithParam<std::uint64_t> {
 protected:
  ProducerExpiry() {
    world_.options().retention_interval = base::Milliseconds64(1'000);
    start();
  }
  void start() {
    world_.start();
    log_ = world_.open("t", 0, options_);
  }
  void restart() {
    ASSERT_TRUE(world_.stop().has_value());
    start();
  }
  void crash(sim::CrashKind kind = sim::CrashKind::kRandom) {
    world_.crash(kind);
    start();
  }
  void set_time(rt::ClusterTime time) {
    for (rt::Loop* loop : world_.node->loops()) loop->set_cluster_time(time);
  }
  // Its record is from 1970.
  void write() {
    ASSERT_TRUE(world_.append(*log_, {.producer = kProducer, .sequence = base::Sequence(0)}));
    ASSERT_TRUE(world_.durable(*log_));
  }
  [[nodiscard]] bool remembered() const { return log_->producers().find(kProducer) != nullptr; }
  // `interruption` comes every 40 s, and the expiration is 100 s.
  void expect_expiry_despite(const std::function<void()>& interruption) {
    for (int round = 0; round < 4; ++round) {
      interruption();
      world_.simulation.run_for(40s);
      if (round < 2) EXPECT_TRUE(remembered()) << round;
    }
    EXPECT_FALSE(remembered());
  }

  static constexpr base::ProducerId kProducer{7};
  World world_{GetParam()};
  LogOptions options_{.retention_time = base::Milliseconds64(-1),
                      .producer_id_expiration = base::Milliseconds64(100'000)};
  Log* log_ = nullptr;
};

// Guards: crash
TEST_P(ProducerExpiry, CountsOnThroughCrashes) {
  write();
  crash();
  // Nobody syncs a checkpoint, so a loss of power may begin the time anew.
  expect_expiry_despite([&] { crash(sim::CrashKind::kProcess); });
}

TEST_P(ProducerExpiry, CountsOnThroughCleanRestarts) {
  write();
  expect_expiry_despite([&] { restart(); });
}

TEST_P(ProducerExpiry, CountsFromTheTimeOfASnapshotThatKafkaWrote) {
  write();
  logstate::ProducerState without_times;
  logstate::ProducerEntry entry = *log_->producers().find(kProducer);
  entry.idle_since = base::kNoTimestamp;
  without_times.load({entry}, Offset(1));
  ASSERT_TRUE(world_.stop().has_value());
  const std::string path = std::string(kPath) + "/t-0/00000000000000000001.snapshot";
  const rt::FileWrite snapshot{.path = path,
                               .mode = rt::OpenMode::kCreateTruncate,
                               .bytes = logstate::encode_producer_snapshot(without_times)};
  ASSERT_TRUE(world_.run(0, world_.node->disk().write_files({snapshot})));
  start();
  expect_expiry_despite([&] { restart(); });
}

// Guards: wrong-clock
TEST_P(ProducerExpiry, CountsFromTheFirstCheckAfterASnapshotWithoutAnAgreedTime) {
  set_time(rt::ClusterTime::unknown());
  write();
  ASSERT_TRUE(world_.stop().has_value());
  // To the node this looks like a clock that was behind and is set right.
  world_.simulation.run_for(200s);
  start();
  set_time(rt::ClusterTime::own());
  expect_expiry_despite([] {});
}

TEST_P(ProducerExpiry, OutlastsTheRecordsThatRetentionDeletes) {
  options_.retention_time = base::Milliseconds64(60'000);
  restart();
  write();
  log_->set_high_watermark(Offset(1));
  world_.simulation.run_for(3s);
  ASSERT_EQ(log_->log_start_offset(), Offset(1));
  expect_expiry_despite([&] { GetParam() % 2 == 0 ? crash() : restart(); });
}

TEST_P(ProducerExpiry, OutlastsATruncationBehindItsBatch) {
  write();
  fill(world_, *log_, 3);
  ASSERT_TRUE(*world_.run(0, log_->truncate_to(Offset(2))));
  expect_expiry_despite([] {});
}

INSTANTIATE_TEST_SUITE_P(Seeds, ProducerExpiry, ::testing::Range<std::uint64_t>(1, 9));

}  // namespace
}  // namespace moldau::storage
