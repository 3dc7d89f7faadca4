// A disk that fails takes its data directory offline, all of it and nothing else, until the next
// start; and that start has everything that was acknowledged.
#include <string>

#include <gtest/gtest.h>

#include "storage/internal/two_directories_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

enum class DiskError : std::uint8_t { kRead, kWrite, kSync };

class FailedDirectory : public ::testing::TestWithParam<DiskError> {};

std::string name_of_error(const ::testing::TestParamInfo<DiskError>& info) {
  if (info.param == DiskError::kRead) return "Read";
  return info.param == DiskError::kWrite ? "Write" : "Sync";
}

INSTANTIATE_TEST_SUITE_P(Errors, FailedDirectory,
                         ::testing::Values(DiskError::kRead, DiskError::kWrite, DiskError::kSync),
                         name_of_error);

TEST_P(FailedDirectory, IsOfflineAsAWholeAndAlone) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    TwoDirectories two(seed);
    World& world = two.world;
    ASSERT_TRUE(two.b->path().starts_with(kSecondPath));
    ASSERT_TRUE(two.d->path().starts_with(kSecondPath));
    sim::DiskFaults& faults = world.node->disk_faults();
    faults.error_path = kSecondPath;
    switch (GetParam()) {
      case DiskError::kRead:
        faults.read_errors = 1'000'000;
        EXPECT_FALSE(two.read(*two.b).has_value());
        break;
      case DiskError::kWrite:
        faults.write_errors = 1'000'000;
        ASSERT_TRUE(world.append(*two.b, {}).has_value());
        EXPECT_FALSE(world.durable(*two.b).has_value());
        break;
      case DiskError::kSync:
        faults.sync_errors = 1'000'000;
        ASSERT_TRUE(world.append(*two.b, {}).has_value());
        EXPECT_FALSE(world.durable(*two.b).has_value());
        break;
    }
    faults = {};  // It looks well again; nobody knows what it has lost.
    world.simulation.run_for(10s);
    for (Log* log : {two.b, two.d}) {
      ASSERT_NE(log->failure(), nullptr) << log->path();
      EXPECT_TRUE(log->failure()->offline);
      EXPECT_NE(log->failure()->message.find("/more is offline"), std::string::npos);
      EXPECT_FALSE(world.append(*log, {}).has_value());
    }
    EXPECT_FALSE(two.read(*two.d, 1).has_value());
    EXPECT_EQ(world.marks("directory offline"), 1U);
    EXPECT_FALSE(world.storage->failure().has_value());
    fill(world, *two.a, 5);
    EXPECT_TRUE(two.read(*two.c).has_value());
    EXPECT_TRUE(world.open("e")->path().starts_with(kPath)) << "where the disk works";

    two.restart(sim::CrashKind::kPower);
    EXPECT_EQ(two.a->end_offset(), Offset(10));
    EXPECT_EQ(two.c->end_offset(), Offset(5));
    EXPECT_GE(two.b->end_offset(), Offset(5));
    EXPECT_EQ(two.d->end_offset(), Offset(5));
  }
}

// Other voters can commit such records. With an empty result the commit feed of the metadata log
// asked again and again, in a loop that never suspended.
TEST(OfflineDirectory, GivesAnErrorForRecordsThatItHasDropped) {
  World world(22);
  world.start();
  Log& log = *world.open("a");
  fill(world, log, 5);
  const Offset durable = log.end_offset();
  ASSERT_TRUE(log.read_cached({.from = durable - 1, .upto = durable}).has_value());
  world.node->disk_faults().sync_errors = 1'000'000;
  ASSERT_TRUE(world.append(log, {}).has_value());
  ASSERT_FALSE(world.durable(log).has_value());
  ASSERT_GT(log.end_offset(), durable);
  const auto read = world.run(0, log.read({.from = durable, .upto = log.end_offset()}));
  ASSERT_FALSE(read.has_value());
  EXPECT_TRUE(read.error().offline);
}

TEST(OfflineDirectory, LeavesTheOthersClean) {
  TwoDirectories two(20);
  two.world.node->disk_faults().error_path = kSecondPath;
  two.world.node->disk_faults().sync_errors = 1'000'000;
  ASSERT_TRUE(two.world.append(*two.b, {}).has_value());
  ASSERT_FALSE(two.world.durable(*two.b).has_value());
  const auto stopped = two.world.stop();
  ASSERT_FALSE(stopped.has_value());
  EXPECT_TRUE(stopped.error().offline) << stopped.error().message;
  const auto marker = [&](std::string_view path) {
    const std::string file = std::string(path) + "/.kafka_cleanshutdown";
    return two.world.run(0, two.world.node->disk().info(file)).has_value();
  };
  EXPECT_TRUE(marker(kPath));
  EXPECT_FALSE(marker(kSecondPath));
  two.restart(sim::CrashKind::kPower);
  EXPECT_EQ(two.a->end_offset(), Offset(5));
  EXPECT_EQ(two.d->end_offset(), Offset(5));
}

// The node cannot go on without it.
TEST(OfflineDirectory, OfTheMetadataLogIsTheEnd) {
  TwoDirectories two(21);
  two.world.node->disk_faults().error_path = std::string(kPath) + "/a-0/";
  two.world.node->disk_faults().failing_syncs = 1;
  ASSERT_FALSE(two.world.run(0, two.a->flush()).has_value());
  const auto why = two.world.storage->failure();
  ASSERT_TRUE(why.has_value());
  EXPECT_NE(why->find("data directory /data is offline: cannot "), std::string::npos) << *why;
  EXPECT_NE(why->find("metadata log"), std::string::npos) << *why;
}

}  // namespace
}  // namespace moldau::storage
