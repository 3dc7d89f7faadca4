// The reserve of a disk: who may take it, and that records are refused before the disk is full.
#include <algorithm>

#include <gtest/gtest.h>

#include "storage/internal/dirs/space_budget.h"
#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;
using internal::SpaceBudget;
using internal::SpaceUse;

TEST(SpaceBudget, WhatIsOnItsWayCountsUntilALookHasSeenIt) {
  SpaceBudget budget(0, 100);
  budget.look(1'000, 0);
  EXPECT_TRUE(budget.take(500, SpaceUse::kRecords));
  EXPECT_EQ(budget.free_bytes(), 500U);
  budget.look(1'000, budget.settled_bytes());
  EXPECT_EQ(budget.free_bytes(), 500U) << "nothing of it is written";
  budget.settle(500);
  budget.look(500, budget.settled_bytes());
  EXPECT_EQ(budget.free_bytes(), 500U);
}

TEST(SpaceBudget, EachUseEndsAtItsOwnDistance) {
  SpaceBudget budget(0, 100);
  budget.look(250, 0);
  EXPECT_FALSE(budget.take(51, SpaceUse::kOptional));
  EXPECT_TRUE(budget.take(50, SpaceUse::kOptional));
  EXPECT_FALSE(budget.full());
  EXPECT_FALSE(budget.take(101, SpaceUse::kRecords));
  EXPECT_TRUE(budget.full());
  EXPECT_FALSE(budget.take(1, SpaceUse::kRecords)) << "until there is space again";
  EXPECT_FALSE(budget.take(151, SpaceUse::kInternal));
  EXPECT_TRUE(budget.take(150, SpaceUse::kInternal));
  EXPECT_TRUE(budget.take(1'000, SpaceUse::kMetadata));
  EXPECT_EQ(budget.free_bytes(), 0U);
  budget.settle(1'200);
  budget.look(199, budget.settled_bytes());
  EXPECT_FALSE(budget.take(1, SpaceUse::kRecords));
  budget.look(200, budget.settled_bytes());
  EXPECT_TRUE(budget.take(1, SpaceUse::kRecords));
}

std::uint64_t free_bytes(World& world) {
  return world.run(0, world.node->disk().space(std::string(kPath))).value().free_bytes;
}

// From now on so much is free, and the node has seen it.
void leave(World& world, std::uint64_t bytes) {
  const auto space = world.run(0, world.node->disk().space(std::string(kPath))).value();
  world.node->disk_options().capacity_bytes = space.total_bytes - space.free_bytes + bytes;
  world.simulation.run_for(6s);
}

// Appends until it is refused, all at once or waiting for the disk now and then; yields the number.
int fill_disk(World& world, Log& log, bool at_once = false) {
  for (int count = 0; count < 1'000; ++count) {
    const auto appended = world.append(log, {.value_bytes = 50'000});
    if (!appended) {
      EXPECT_EQ(appended.error().code, ErrorCode::kKafkaStorageError);
      EXPECT_NE(appended.error().message.find("/data has "), std::string::npos);
      return count;
    }
    if (!at_once && count % 8 == 7) EXPECT_TRUE(world.durable(log).has_value());
  }
  ADD_FAILURE() << "nothing was refused";
  return 0;
}

constexpr std::size_t kReserveBytes = 1'000'000;

// Guards: full-disk
TEST(Space, ABatchBehindARefusedOneGetsTheSameError) {
  World world(1);
  world.options().reserve_bytes = kReserveBytes;
  world.start();
  Log* log = world.open("t");
  const auto send = [&](std::int32_t sequence) {
    return world.append(*log,
                        {.producer = base::ProducerId(9), .sequence = base::Sequence(sequence)});
  };
  const auto expect_error = [&](std::int32_t sequence, ErrorCode code) {
    const auto sent = send(sequence);
    ASSERT_FALSE(sent.has_value());
    EXPECT_EQ(sent.error().code, code);
  };
  ASSERT_TRUE(send(0).has_value());
  ASSERT_TRUE(world.durable(*log).has_value());
  leave(world, kReserveBytes / 2);
  expect_error(1, ErrorCode::kKafkaStorageError);
  expect_error(2, ErrorCode::kKafkaStorageError);
  EXPECT_TRUE(send(0).value().duplicate);
  leave(world, 10 * kReserveBytes);
  expect_error(2, ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_TRUE(send(1).has_value());
}

TEST(Space, RecordsAreRefusedBeforeTheDiskIsFullHoweverFastTheyCome) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.options().reserve_bytes = kReserveBytes;
    world.start();
    Log* log = world.open("t");
    leave(world, 10'000'000);
    const int count = fill_disk(world, *log, seed % 2 == 0);
    EXPECT_GT(count, 100) << "most of the space is used";
    ASSERT_TRUE(world.durable(*log).has_value());
    EXPECT_EQ(log->failure(), nullptr);
    EXPECT_EQ(world.read_all(*log).size(), static_cast<std::size_t>(count));
    // Indexes and checkpoints are not counted.
    EXPECT_GT(free_bytes(world), kReserveBytes * 9 / 10);
    EXPECT_TRUE(world.storage->space().front().full);
    leave(world, 2 * kReserveBytes + 500'000);
    EXPECT_TRUE(world.append(*log, {}).has_value()) << "it goes on by itself";
    EXPECT_FALSE(world.storage->space().front().full);
  }
}

TEST(Space, CommittedOffsetsAndMetadataGoOnInTheReserve) {
  World world(1);
  world.options().reserve_bytes = kReserveBytes;
  world.start();
  Log* records = world.open("t");
  const auto open_internal = [&] {
    const LogSpec spec{.partition = {base::TopicName("offsets"), base::PartitionIndex(0)},
                       .topic_id = base::TopicId(uuid(101)),
                       .is_internal = true};
    LogStore& store = world.storage->store(0);
    return *world.run(0, store.open(**world.storage->place(spec), spec, nullptr));
  };
  Log* internal = open_internal();
  ASSERT_TRUE(world.run(0, internal->prepare()).has_value());
  Log* metadata = *world.run(0, world.storage->open_metadata_log({}, nullptr));
  const auto taken = [&] {
    std::string who;
    if (world.append(*records, {})) who += "records ";
    if (world.append(*internal, {})) who += "internal ";
    if (world.append(*metadata, {})) who += "metadata ";
    return who;
  };
  EXPECT_EQ(taken(), "records internal metadata ");
  world.simulation.run_for(6s);  // It holds a part of the reserve.
  leave(world, kReserveBytes * 3 / 4);
  EXPECT_EQ(taken(), "internal metadata ");
  leave(world, kReserveBytes * 2 / 5);
  EXPECT_EQ(taken(), "metadata ");
  EXPECT_TRUE(world.durable(*metadata).has_value());
}

TEST(Space, APreallocatedSegmentHasAllOfItFromItsFirstRecordOnAndGivesTheRestBack) {
  World world(1);
  world.start();
  Log* log = world.open("t", 0, {.segment_bytes = 1'000'000, .preallocate = true});
  Log* other = world.open("other", 0, {.segment_bytes = 1'000'000});
  EXPECT_TRUE(world.append(*other, {}).has_value());
  world.simulation.run_for(6s);  // The journal and the reserve are there.
  const auto taken_by = [&](Log& by) {
    const std::uint64_t before = free_bytes(world);
    EXPECT_TRUE(world.append(by, {}).has_value());
    EXPECT_TRUE(world.durable(by).has_value());
    world.simulation.run_for(100ms);
    return before - free_bytes(world);
  };
  EXPECT_LT(taken_by(*other), 100'000U);
  EXPECT_GT(taken_by(*log), 990'000U);
  EXPECT_LT(taken_by(*log), 1'000U) << "once";
  const std::uint64_t before = free_bytes(world);
  world.crash(sim::CrashKind::kProcess);
  world.start();
  log = world.open("t", 0, {.segment_bytes = 1'000'000, .preallocate = true});
  EXPECT_EQ(log->end_offset(), Offset(2));
  EXPECT_EQ(world.marks("torn tail cut"), 0U) << "the zeros behind it are no damage";
  ASSERT_TRUE(world.stop().has_value());
  EXPECT_GT(free_bytes(world), before + 900'000);
}

TEST(Space, WhatIsDeletedOnAFullDiskIsFreeAtOnce) {
  World world(1);
  world.options().reserve_bytes = kReserveBytes;
  world.start();
  Log* log = world.open("t", 0, {.file_delete_delay = base::Milliseconds64(3'600'000)});
  Log* other = world.open("other");
  leave(world, 5'000'000);
  fill_disk(world, *log);
  EXPECT_FALSE(world.append(*other, {}).has_value());
  ASSERT_TRUE(world.run(0, world.storage->store(0).remove(*log)).has_value());
  world.simulation.run_for(2s);
  EXPECT_TRUE(world.append(*other, {}).has_value());
}

// A part of the reserve is a file, so that others who fill the disk leave something for the replay.
TEST(Space, AStartFindsRoomOnADiskThatOthersHaveFilled) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    World world(seed);
    world.options().reserve_bytes = kReserveBytes;
    world.start();
    Log* log = world.open("t");
    world.simulation.run_for(2s);  // The journal gets ready.
    fill(world, *log, 20);
    world.crash(sim::CrashKind::kPower);
    const auto space = world.run(0, world.node->disk().space(std::string(kPath))).value();
    world.node->disk_options().capacity_bytes = space.total_bytes - space.free_bytes;
    EXPECT_FALSE(world.start()[0].discarded);
    EXPECT_EQ(world.marks("reserve given back"), 1U);
    log = world.open("t");
    expect_dense(world, *log, Offset(0), Offset(20));
    EXPECT_FALSE(world.append(*log, {}).has_value());
    leave(world, 3 * kReserveBytes);
    fill(world, *log, 1);
    leave(world, 0);
    EXPECT_EQ(world.marks("reserve given back"), 2U) << "it was held again meanwhile";
  }
}

TEST(Space, DirectoriesOnOneDiskShareIt) {
  World world(1);
  world
      .run(0, format_directory(world.node->disk(), {.path = "/more",
                                                    .cluster_id = std::string(kClusterId),
                                                    .node_id = base::BrokerId(1),
                                                    .directory_id = base::DirectoryId(uuid(8))}))
      .value();
  world.options().log_dirs.emplace_back("/more");
  world.start();
  ASSERT_TRUE(world.append(*world.open("t"), {.value_bytes = 50'000}).has_value());
  const auto spaces = world.storage->space();
  ASSERT_EQ(spaces.size(), 2U);
  EXPECT_EQ(spaces[0].free_bytes, spaces[1].free_bytes);
}

TEST(Space, FilesThatWaitForTheirDeletionGoWhenTheDiskIsFull) {
  World world(1, {.reserve_bytes = kReserveBytes});
  world.start();
  Log* log = world.open("t", 0, {.file_delete_delay = base::Milliseconds64(600'000)});
  fill(world, *log, 3);
  ASSERT_TRUE(world.run(0, world.storage->store(0).remove(*log)).has_value());
  const auto waiting = [&] {
    return std::ranges::count_if(world.list(""),
                                 [](const std::string& name) { return name.ends_with("-delete"); });
  };
  world.simulation.run_for(6s);
  ASSERT_EQ(waiting(), 1);
  leave_now(world, kReserveBytes / 2);
  world.simulation.run_for(6s);
  EXPECT_EQ(waiting(), 0);
}

// Regression: the node ended unless a look at the disk came between.
TEST(Space, TheMetadataLogTakesTheReserveWhenOthersHaveFilledTheDisk) {
  World world(1, {.reserve_bytes = kReserveBytes});
  world.start();
  Log* metadata = *world.run(0, world.storage->open_metadata_log({}, nullptr));
  fill(world, *metadata, 1);
  world.simulation.run_for(6s);  // It holds a part of the reserve.
  leave_now(world, 0);
  ASSERT_TRUE(world.append(*metadata, {.value_bytes = 10'000}).has_value());
  EXPECT_TRUE(world.durable(*metadata).has_value());
  EXPECT_EQ(world.marks("reserve given back"), 1U);
}

// Regression: it stayed, and whoever had a note for it waited, as a log that goes on with space.
TEST(Space, AJournalThatIsGivenUpIsRemoved) {
  World world(1);
  leave_now(world, 32 << 10);  // Less than a region.
  world.start();
  world.simulation.run_for(2s);
  ASSERT_EQ(world.marks("journal given up"), 1U);
  EXPECT_EQ(std::ranges::count(world.list(""), "moldau.journal"), 0);
  make_space(world);
  fill(world, *world.open("t"), 3);
  EXPECT_TRUE(world.stop().has_value());
  world.start();
  expect_dense(world, *world.open("t"), Offset(0), Offset(3));
}

}  // namespace
}  // namespace moldau::storage
