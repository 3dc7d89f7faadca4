// Batches that are copied for the journal as they are appended: when they are, and that a crash of
// the machine leaves exactly what it would have left without that.
#include <array>
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

constexpr std::size_t kLogs = 10;
constexpr std::size_t kValueBytes = 1'500;
constexpr std::size_t kInPlaceBytes = 6'000;

StorageOptions staging() {
  StorageOptions options;
  options.store.staged_round_bytes = 12'800;  // Batches of 200 bytes and more.
  options.store.in_place_bytes = kInPlaceBytes;
  return options;
}

struct Staged : ::testing::Test {
  Staged() {
    start();
    world.simulation.run_for(2s);  // The journal gets ready.
    expect_three_large_rounds_without();
  }
  void expect_three_large_rounds_without() {
    for (int round = 0; round < 3; ++round) {
      append_to_all();
      EXPECT_EQ(commit(), 0U) << "the stage has no memory yet";
    }
  }
  void start() {
    world.start();
    for (std::size_t i = 0; i < kLogs; ++i) logs[i] = world.open("t", static_cast<int>(i));
  }
  void append(std::size_t log, std::size_t value_bytes = kValueBytes) {
    const std::string text = std::to_string(++appended) + std::string(value_bytes, '.');
    const auto info = world.append(*logs[log], {.text = text});
    ASSERT_TRUE(info.has_value());
    values[log][info->base_offset] = text;
  }
  void append_to_all(std::size_t value_bytes = kValueBytes) {
    for (std::size_t i = 0; i < kLogs; ++i) append(i, value_bytes);
  }
  // Yields how many bytes of it came from the stage.
  std::uint64_t commit() {
    const std::uint64_t before = world.storage->store(0).stats().staged_bytes;
    for (Log* log : logs) EXPECT_TRUE(world.durable(*log).has_value());
    return world.storage->store(0).stats().staged_bytes - before;
  }
  void TearDown() override {
    world.crash(sim::CrashKind::kPower);
    start();
    EXPECT_GT(world.marks("journal filled a gap"), 0U);
    EXPECT_EQ(world.marks("journal damaged"), 0U);
    for (std::size_t i = 0; i < kLogs; ++i) {
      EXPECT_TRUE(world.read_all(*logs[i]) == values[i]) << "log " << i;
    }
  }

  World world{1, staging(), 1};
  std::array<Log*, kLogs> logs{};
  std::array<std::map<Offset, std::string>, kLogs> values;
  int appended = 0;
};

TEST_F(Staged, WhileRoundsAreLarge) {
  for (int round = 0; round < 3; ++round) {
    append_to_all(kValueBytes + static_cast<std::size_t>(round));
    append(3);
    EXPECT_GT(commit(), (kLogs + 1) * kValueBytes);
  }
  append(0);
  EXPECT_GT(commit(), kValueBytes) << "it was not known to be a small one";
  append_to_all();
  EXPECT_EQ(commit(), 0U);
}

TEST_F(Staged, ItsMemoryGoesBackWhileRoundsStaySmall) {
  append_to_all();
  ASSERT_GT(commit(), 0U);
  for (int round = 0; round < 300; ++round) {
    append(0, 10);
    commit();
  }
  expect_three_large_rounds_without();
  append_to_all();
  EXPECT_GT(commit(), 0U);
}

TEST_F(Staged, ALogWithABatchThatIsNotKeepsItsOrder) {
  append(1, 10);
  append_to_all();
  const std::uint64_t bytes = commit();
  EXPECT_GT(bytes, (kLogs - 1) * kValueBytes);
  EXPECT_LT(bytes, kLogs * kValueBytes);
  append_to_all();
  append(2, 10);
  EXPECT_LT(commit(), kLogs * kValueBytes);
}

TEST_F(Staged, WhatDoesNotFitGoesAsBefore) {
  append_to_all(5'000);
  const std::uint64_t bytes = commit();
  EXPECT_GT(bytes, 0U);
  EXPECT_LT(bytes, kLogs * 5'000);
}

TEST_F(Staged, WhatIsNotTakenIsNotInTheJournal) {
  append_to_all();
  append(4, kInPlaceBytes);
  EXPECT_GT(commit(), 0U);
  const std::string journal = world.file("moldau.journal");
  EXPECT_TRUE(journal.contains(values[3].at(Offset(3))));
  EXPECT_FALSE(journal.contains(values[4].at(Offset(3))));
}

TEST_F(Staged, NotForAWhileAfterItWasInVainTwice) {
  for (int round = 0; round < 2; ++round) {
    append_to_all();
    append_to_all(10);
    EXPECT_EQ(commit(), 0U);
  }
  int rounds = 0;
  do {
    append_to_all();
  } while (commit() == 0 && ++rounds < 100);
  EXPECT_GT(rounds, 10);
  EXPECT_LT(rounds, 20);
}

}  // namespace
}  // namespace moldau::storage
