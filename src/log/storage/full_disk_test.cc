// Writes that find no space: nobody is told that they succeeded, everything else goes on, and the
// log too once there is space. space_test.cc has the reserve, which keeps this rare.
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

void expect_no_space(const Result<void>& durable) {
  ASSERT_FALSE(durable.has_value());
  EXPECT_EQ(durable.error().code, ErrorCode::kKafkaStorageError);
  EXPECT_NE(durable.error().message.find("no space left"), std::string::npos)
      << durable.error().message;
}

// What fill() has written, also after a power loss: nothing of what was lost comes back.
void expect_filled(World& world, int count, const LogOptions& options = {}) {
  world.crash(sim::CrashKind::kPower);
  world.start();
  Log* log = world.open("t", 0, options);
  const auto values = world.read_all(*log);
  ASSERT_EQ(std::ssize(values), count);
  for (int i = 0; i < count; ++i) EXPECT_EQ(values.at(Offset(i)), "0:" + std::to_string(i));
}

class FullDisk : public ::testing::TestWithParam<std::size_t> {};

INSTANTIATE_TEST_SUITE_P(Sizes, FullDisk, ::testing::Values(5'000, 200'000), [](const auto& info) {
  return info.index == 0 ? "Journaled" : "InPlace";
});

// Guards: full-disk
TEST_P(FullDisk, StopsTheLogUntilThereIsSpaceAndNothingElse) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    defer_by_seed(world, seed);
    world.start();
    Log* log = world.open("t");
    world.simulation.run_for(2s);  // The journal gets ready.
    for (int i = 0; i < 5; ++i) fill(world, *log, 1);
    leave_now(world, 0);
    ASSERT_TRUE(world.append(*log, {.value_bytes = GetParam()}).has_value());
    expect_no_space(world.durable(*log));
    EXPECT_FALSE(world.append(*log, {}).has_value());
    EXPECT_EQ(log->durable_end(), Offset(5));
    EXPECT_EQ(world.storage->store(0).stats().pending_bytes, 0U);
    const auto read = world.run(0, log->read({.from = Offset(0),
                                              .upto = log->durable_end(),
                                              .bytes_max = 10'000,
                                              .at_least_one_batch = true}));
    ASSERT_TRUE(read.has_value()) << read.error().message;
    EXPECT_EQ(values_of(read->batches).size(), 5U);

    make_space(world);
    EXPECT_EQ(log->failure(), nullptr);
    EXPECT_EQ(log->end_offset(), Offset(5));
    fill(world, *log, 5);
    expect_filled(world, 10);
    if (HasFailure()) return;
  }
}

// Guards: full-disk
TEST(FullDiskLog, BeginsWhenThereIsSpaceForItsDirectory) {
  World world(1);
  world.start();
  Log* log = world.open("t");
  world.simulation.run_for(2s);
  leave_now(world, 0);
  ASSERT_TRUE(world.append(*log, {}).has_value());
  expect_no_space(world.durable(*log));
  make_space(world);
  EXPECT_EQ(log->end_offset(), Offset(0));
  fill(world, *log, 5);
  expect_filled(world, 5);
}

// The space ends in the middle of a round, which goes into several segments.
TEST(FullDiskLog, LosesWhatWasWrittenAndNotAcknowledgedToo) {
  const LogOptions options{.segment_bytes = 20'000};
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.start();
    Log* log = world.open("t", 0, options);
    world.simulation.run_for(2s);
    fill(world, *log, 5);
    leave_now(world, (seed - 1) * 3'000);
    for (int i = 0; i < 5; ++i) {
      ASSERT_TRUE(world.append(*log, {.value_bytes = 9'000}).has_value());
    }
    expect_no_space(world.durable(*log));
    ASSERT_EQ(log->durable_end(), Offset(5));
    make_space(world);
    ASSERT_EQ(log->end_offset(), Offset(5));
    fill(world, *log, 5);
    expect_filled(world, 10, options);
    if (::testing::Test::HasFailure()) return;
  }
}

TEST(FullDiskLog, TakesALostBatchForNewWhenItComesAgain) {
  World world(3);
  world.start();
  Log* log = world.open("t");
  world.simulation.run_for(2s);
  const auto send = [&](std::int32_t sequence) {
    return world.append(*log,
                        {.producer = base::ProducerId(9), .sequence = base::Sequence(sequence)});
  };
  ASSERT_TRUE(send(0).has_value());
  ASSERT_TRUE(world.durable(*log).has_value());
  leave_now(world, 0);
  ASSERT_TRUE(send(1).has_value());
  expect_no_space(world.durable(*log));
  make_space(world);
  const auto known = send(0);
  ASSERT_TRUE(known.has_value()) << known.error().message;
  EXPECT_TRUE(known->duplicate);
  const auto again = send(1);
  ASSERT_TRUE(again.has_value()) << again.error().message;
  EXPECT_FALSE(again->duplicate);
  EXPECT_EQ(again->base_offset, Offset(1));
}

// Regression: only the last batch was known when a snapshot of the producers lay behind the others.
TEST(FullDiskLog, KnowsTheLastBatchesAcrossASnapshot) {
  World world(6);
  world.start();
  Log* log = world.open("t", 0, {.segment_bytes = 1'000});
  world.simulation.run_for(2s);
  const auto send = [&](std::int32_t sequence) {
    return world.append(*log, {.value_bytes = 250,
                               .producer = base::ProducerId(9),
                               .sequence = base::Sequence(sequence)});
  };
  for (std::int32_t i = 0; i < 6; ++i) ASSERT_TRUE(send(i).has_value());  // A roll after the third.
  ASSERT_TRUE(world.durable(*log).has_value());
  world.simulation.run_for(1s);
  leave_now(world, 0);
  ASSERT_TRUE(send(6).has_value());
  expect_no_space(world.durable(*log));
  make_space(world);
  for (std::int32_t i = 1; i < 6; ++i) {
    const auto again = send(i);
    ASSERT_TRUE(again.has_value()) << again.error().message;
    EXPECT_TRUE(again->duplicate) << i;
  }
  EXPECT_EQ(log->end_offset(), Offset(6));
}

TEST(FullDiskLog, ClosesInOrderWhileItWaits) {
  World world(4);
  world.start();
  Log* log = world.open("t");
  world.simulation.run_for(2s);
  fill(world, *log, 5);
  leave_now(world, 0);
  ASSERT_TRUE(world.append(*log, {}).has_value());
  expect_no_space(world.durable(*log));
  world.node->disk_options().capacity_bytes.reset();
  const auto closed = world.stop();
  ASSERT_TRUE(closed.has_value()) << closed.error().message;
  world.start();
  expect_dense(world, *world.open("t"), Offset(0), Offset(5));
}

// Nobody knows what the disk has then.
TEST(FullDiskLog, AFailedSyncIsForGood) {
  World world(5);
  world.options().store.in_place_bytes = 1;
  world.start();
  Log* log = world.open("t");
  fill(world, *log, 5);
  world.node->disk_faults().odd_path = "/t-0/";
  world.node->disk_faults().odd_sync_fails = true;
  ASSERT_TRUE(world.append(*log, {}).has_value());
  ASSERT_FALSE(world.durable(*log).has_value());
  world.node->disk_faults() = {};
  world.simulation.run_for(30s);
  ASSERT_NE(log->failure(), nullptr);
  EXPECT_TRUE(log->failure()->offline) << log->failure()->message;
  EXPECT_FALSE(world.append(*log, {}).has_value());
}

// A producer on a disk whose space comes and goes, through crashes.
class ShrinkingDisk {
 public:
  explicit ShrinkingDisk(std::uint64_t seed) : rng_(seed), world_(seed) {
    world_.options().reserve_bytes = 20'000;
    world_.options().store.in_place_bytes = rng_.chance(1, 2) ? 4'000 : 100'000;
    world_.options().store.checkpoint_bytes = 30'000;
  }

  void run() {
    for (int life = 0; life < 4; ++life) {
      world_.start();
      Log* log = world_.open("t", 0, {.segment_bytes = 60'000, .index_interval_bytes = 500});
      ASSERT_NE(log, nullptr);
      check(*log);
      for (int i = 0; i < 40 && !::testing::Test::HasFailure(); ++i) {
        change_space();
        send(*log);
        world_.simulation.run_for(std::chrono::milliseconds(rng_.below(1'500)));
      }
      if (::testing::Test::HasFailure()) return;
      world_.crash(sim::CrashKind::kRandom);
      world_.node->disk_options().capacity_bytes.reset();
    }
  }

  [[nodiscard]] std::uint64_t marks(std::string_view name) const { return world_.marks(name); }

 private:
  void change_space() {
    if (!rng_.chance(1, 3)) return;
    if (rng_.chance(1, 2)) {
      world_.node->disk_options().capacity_bytes.reset();
    } else {
      leave_now(world_, rng_.below(40'000));
    }
  }

  void send(Log& log) {
    std::map<Offset, std::string> sent;
    for (std::uint64_t i = 0; i <= rng_.below(5); ++i) {
      std::string value = "value " + std::to_string(count_++);
      value.resize(value.size() + rng_.below(8'000), '.');
      const auto appended = world_.append(log, {.timestamp = now_of(world_), .text = value});
      if (!appended) break;
      sent[appended->base_offset] = std::move(value);
    }
    if (sent.empty() || !world_.durable(log)) return;
    for (auto& [offset, value] : sent) {
      ASSERT_TRUE(acknowledged_.emplace(offset, std::move(value)).second)
          << "offset " << offset.value() << " was given twice";
    }
  }

  // Also what was not acknowledged may be there.
  void check(Log& log) {
    const auto values = world_.read_all(log);
    ASSERT_EQ(std::ssize(values), log.end_offset().value()) << "there is a gap";
    for (const auto& [offset, value] : acknowledged_) {
      const auto found = values.find(offset);
      ASSERT_TRUE(found != values.end()) << "offset " << offset.value() << " is lost";
      ASSERT_EQ(found->second, value);
    }
  }

  base::Rng rng_;
  World world_;
  int count_ = 0;
  std::map<Offset, std::string> acknowledged_;
};

TEST(FullDiskLog, LosesNothingHoweverTheSpaceComesAndGoes) {
  std::uint64_t went_on = 0;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    ShrinkingDisk disk(seed);
    disk.run();
    for (const char* mark : {"log failed", "damaged segment", "journal entry refused"}) {
      EXPECT_EQ(disk.marks(mark), 0U) << mark;
    }
    if (HasFailure()) return;
    went_on += disk.marks("log went on with space");
  }
  EXPECT_GT(went_on, 20U);
}

// Regression: it was not served any more until a restart, since there was no room to keep what was
// damaged.
TEST(DamagedLogOnAFullDisk, IsServedOnceThereIsSpace) {
  World world(30);
  world.start();
  fill(world, *world.open("t"), 20);
  ASSERT_TRUE(world.stop().has_value());
  turn_bits(world, "t-0/00000000000000000000.log", 0);
  world.start();
  const LogSpec spec{.partition = {base::TopicName("t"), base::PartitionIndex(0)},
                     .topic_id = base::TopicId(uuid(100))};
  DataDirectory& directory = **world.storage->place(spec);
  const auto opened = world.run(0, world.storage->store(0).open(directory, spec, nullptr));
  ASSERT_TRUE(opened.has_value()) << opened.error().message;
  Log& log = **opened;
  leave_now(world, 0);
  expect_no_space(world.run(0, log.prepare()));
  EXPECT_EQ(log.failure(), nullptr);
  make_space(world);
  const auto prepared = world.run(0, log.prepare());
  ASSERT_TRUE(prepared.has_value()) << prepared.error().message;
  EXPECT_EQ(log.end_offset(), Offset(20));
  EXPECT_EQ(world.storage->store(0).stats().lost_offsets, 1U);
}

// After a crash: what the first attempt has cut or written is not taken for synced by the second.
TEST(LogAfterACrash, IsOpenedOnceThereIsSpace) {
  const LogSpec spec{.partition = {base::TopicName("t"), base::PartitionIndex(0)},
                     .topic_id = base::TopicId(uuid(100))};
  std::size_t refused = 0;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.start();
    Log* log = world.open("t");
    world.simulation.run_for(2s);
    fill(world, *log, 30);
    for (int i = 0; i < 10; ++i) ASSERT_TRUE(world.append(*log, {}).has_value());
    world.simulation.run_for(std::chrono::microseconds(seed * 50));
    const Offset acknowledged = log->durable_end();
    world.crash(sim::CrashKind::kRandom);
    world.start();
    leave_now(world, 0);
    DataDirectory& directory = **world.storage->place(spec);
    auto opened = world.run(0, world.storage->store(0).open(directory, spec, nullptr));
    make_space(world);
    if (!opened) {
      ++refused;
      EXPECT_EQ(opened.error().io.value().code, rt::IoErrorCode::kNoSpace);
      opened = world.run(0, world.storage->store(0).open(directory, spec, nullptr));
    }
    ASSERT_TRUE(opened.has_value()) << opened.error().message;
    ASSERT_GE((*opened)->end_offset(), acknowledged);
    fill(world, **opened, 3);
    const Offset end = (*opened)->end_offset();
    world.crash(sim::CrashKind::kPower);
    world.start();
    log = world.open("t");
    ASSERT_NE(log, nullptr);
    expect_dense(world, *log, Offset(0), end);
    if (HasFailure()) return;
  }
  EXPECT_GT(refused, 0U);
}

}  // namespace
}  // namespace moldau::storage
