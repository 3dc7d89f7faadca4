// A log moves to another data directory while it is used: nothing is refused, lost or there twice,
// wherever a crash comes.
#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/rng.h"
#include "record/placeholder.h"
#include "storage/internal/two_directories_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

constexpr LogOptions kShortSegments{.segment_bytes = 1'000};
const base::DirectoryId kFirstDirectory(uuid(7));
const base::DirectoryId kSecondDirectory(uuid(8));

// With a log that lies in /data, in several segments.
struct MovingLog {
  explicit MovingLog(std::uint64_t seed) : two(seed, true), world(two.world) {
    open();
    fill(world, *log, 200);  // More segments than are copied while it stands still.
  }

  void open() {
    log = world.open("m", 0, kShortSegments, number_of("m"));
    ASSERT_NE(log, nullptr);
  }
  void move(const base::DirectoryId& directory) {
    struct Start {
      static rt::Task<> of(LogStore& store, Log& log, DataDirectory& to) {
        store.move(log, to);
        co_return;
      }
    };
    DataDirectory& to = *world.storage->find_directory(directory);
    world.run(0, Start::of(world.storage->store(0), *log, to));
  }
  [[nodiscard]] bool is_in(const base::DirectoryId& directory) const {
    return log->directory_id() == directory;
  }
  bool wait_until_in(const base::DirectoryId& directory) {
    return world.simulation.run_until([&] { return is_in(directory); }, 1min);
  }
  void restart(sim::CrashKind kind) {
    world.crash(kind);
    world.start();
    open();
  }
  // Directories of the log, whatever they are called.
  std::vector<std::string> names_in(std::string_view path) {
    std::vector<std::string> names;
    for (const auto& entry : *world.run(0, world.node->disk().list(std::string(path)))) {
      if (entry.name.starts_with("m-0")) names.push_back(entry.name);
    }
    return names;
  }
  // Of the files where the log was made; in order.
  std::vector<std::string> segments() {
    std::vector<std::string> names;
    for (const std::string& name : world.list("m-0")) {
      if (name.ends_with(".log")) names.push_back(name);
    }
    std::ranges::sort(names);
    return names;
  }
  // What fill() has written and readers get.
  std::size_t records_left() {
    std::size_t count = 0;
    for (const auto& [offset, value] : world.read_all(*log)) {
      count += value == "0:" + std::to_string(offset.value()) ? 1U : 0U;
    }
    return count;
  }
  void expect_whole() { expect_dense(world, *log, log->log_start_offset(), log->end_offset()); }

  TwoDirectories two;
  World& world;
  Log* log = nullptr;
};

TEST(LogMove, GoesOnWhileTheLogIsUsed) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    MovingLog moving(seed);
    World& world = moving.world;
    ASSERT_TRUE(moving.is_in(kFirstDirectory));
    moving.move(kSecondDirectory);
    for (int i = 0; !moving.is_in(kSecondDirectory); ++i) {
      ASSERT_LT(i, 10'000);
      ASSERT_TRUE(world.append(*moving.log, {.text = "on the way"}).has_value());
      world.simulation.run_for(2ms);
    }
    ASSERT_TRUE(world.durable(*moving.log).has_value());
    moving.expect_whole();
    fill(world, *moving.log, 5);
    const Offset end = moving.log->end_offset();
    EXPECT_EQ(world.marks("log moved"), 1U);
    EXPECT_EQ(moving.names_in(kSecondPath), std::vector<std::string>{"m-0"});
    EXPECT_EQ(std::ranges::count(moving.names_in(kPath), "m-0"), 0);

    moving.restart(sim::CrashKind::kPower);
    EXPECT_TRUE(moving.is_in(kSecondDirectory));
    EXPECT_EQ(moving.log->end_offset(), end);
    moving.expect_whole();
  }
}

// Guards: different-damage
TEST(LogMove, KeepsAskingForRecordsThatItsLeaderHasLost) {
  MovingLog moving(1);
  World& world = moving.world;
  moving.move(kSecondDirectory);
  std::vector<Offset> holes;
  while (!moving.is_in(kSecondDirectory)) {
    ASSERT_LT(holes.size(), 10'000U);
    const Offset from = holes.emplace_back(moving.log->end_offset());
    moving.log->want(from);
    const auto placeholder = record::placeholder_batch({from, from + 1}, 100);
    ASSERT_TRUE(
        moving.log->append_as_follower(one(record::BatchView::parse(placeholder)->stored())));
    world.simulation.run_for(2ms);
  }
  ASSERT_TRUE(world.durable(*moving.log).has_value());
  EXPECT_TRUE(std::ranges::is_permutation(moving.log->wanted(), holes));
  moving.restart(sim::CrashKind::kPower);
  ASSERT_TRUE(world.run(0, moving.log->prepare()));
  EXPECT_TRUE(std::ranges::is_permutation(moving.log->wanted(), holes));
}

TEST(LogMove, SurvivesACrashAtAnyMoment) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(::testing::Message() << "seed " << seed);
    MovingLog moving(seed);
    World& world = moving.world;
    base::Rng rng(seed);
    moving.move(kSecondDirectory);
    const auto steps = rng.between(0, 80);
    for (std::int64_t i = 0; i < steps; ++i) {
      ASSERT_TRUE(world.append(*moving.log, {.text = "on the way"}).has_value());
      world.simulation.run_for(base::Duration(rng.between(0, 3'000'000)));
    }
    const Offset acknowledged = moving.log->durable_end();
    // The controller has not heard of the move yet.
    world.assigned = kFirstDirectory;
    moving.restart(seed % 2 == 0 ? sim::CrashKind::kPower : sim::CrashKind::kProcess);
    EXPECT_GE(moving.log->end_offset(), acknowledged);
    moving.expect_whole();

    fill(world, *moving.log, 5);
    moving.move(kSecondDirectory);
    ASSERT_TRUE(moving.wait_until_in(kSecondDirectory));
    fill(world, *moving.log, 5);
    moving.expect_whole();
  }
}

TEST(LogMove, TheOnlyOneHasTheWholeRateOfItsNode) {
  MovingLog moving(50);
  const auto bytes = static_cast<std::int64_t>(moving.log->size_bytes());
  moving.world.storage->set_move_rate(bytes / 20);
  const base::Instant began = moving.world.simulation.now();
  moving.move(kSecondDirectory);
  ASSERT_TRUE(moving.wait_until_in(kSecondDirectory));
  // The newest half of the log is copied while it stands still, which the rate does not limit.
  EXPECT_GT(moving.world.simulation.now() - began, 7s);
  EXPECT_LT(moving.world.simulation.now() - began, 15s);
}

TEST(LogMove, BeginsAnewWithTheNextStart) {
  MovingLog moving(50);
  World& world = moving.world;
  world.storage->set_move_rate(2'000);
  moving.move(kSecondDirectory);
  world.simulation.run_for(1s);
  const auto sizes = world.run(0, world.storage->store(0).sizes());
  const auto future = std::ranges::find(sizes, true, &LogSize::is_future);
  ASSERT_NE(future, sizes.end());
  EXPECT_EQ(future->directory, kSecondDirectory);
  EXPECT_GT(future->offset_lag, 0);
  EXPECT_TRUE(moving.names_in(kSecondPath).at(0).ends_with("-future"));
  ASSERT_TRUE(world.stop().has_value());
  world.start();
  moving.open();
  ASSERT_TRUE(moving.wait_until_in(kSecondDirectory));
  moving.expect_whole();
}

// Regression: nobody removed the copy.
TEST(LogMove, EndsWithATopicThatIsDeletedWhileTheNodeIsDown) {
  MovingLog moving(57);
  World& world = moving.world;
  world.storage->set_move_rate(2'000);
  moving.move(kSecondDirectory);
  world.simulation.run_for(1s);
  ASSERT_TRUE(world.stop().has_value());
  ASSERT_FALSE(moving.names_in(kSecondPath).empty());
  world.start();
  std::vector<Stray> strays(1);
  strays.front().partition = {base::TopicName("m"), base::PartitionIndex(0)};
  strays.front().deleted = {base::TopicId(uuid(number_of("m")))};
  DataDirectory& directory = *world.storage->find_directory(kFirstDirectory);
  ASSERT_TRUE(world.run(0, world.storage->store(0).clear_strays(directory, strays)).has_value());
  world.simulation.run_for(1s);
  EXPECT_TRUE(moving.names_in(kPath).empty());
  EXPECT_TRUE(moving.names_in(kSecondPath).empty());
}

TEST(LogMove, MayBeTakenBack) {
  MovingLog moving(51);
  moving.world.storage->set_move_rate(2'000);
  moving.move(kSecondDirectory);
  moving.world.simulation.run_for(1s);
  moving.move(kFirstDirectory);
  moving.world.simulation.run_for(1s);
  EXPECT_TRUE(moving.names_in(kSecondPath).empty());
  EXPECT_TRUE(moving.is_in(kFirstDirectory));
  fill(moving.world, *moving.log, 5);
  moving.expect_whole();
}

// Regression: the bytes that were kept went with the old directory; and damage that was taken out
// while the log moved, or that kept the copy from being loaded, ended the move.
TEST(LogMove, GoesOnWithALogThatIsDamaged) {
  // In an offset, which tells at once; and in a record, which only the checksum tells.
  for (const std::size_t position : {std::size_t{0}, record::kBatchHeaderBytes}) {
    SCOPED_TRACE(position);
    MovingLog moving(56);
    World& world = moving.world;
    const auto damage = [&](const std::string& name) { turn_bits(world, "m-0/" + name, position); };
    const std::vector<std::string> segments = moving.segments();
    ASSERT_GE(segments.size(), 3U);
    const auto read = [&](Offset from) {
      return world.run(
          0,
          moving.log->read({.from = from, .upto = moving.log->end_offset(), .bytes_max = 100'000}));
    };
    damage(segments.front());
    ASSERT_TRUE(read(Offset(0)).has_value());
    world.storage->set_move_rate(2'000);
    moving.move(kSecondDirectory);
    world.simulation.run_for(1s);
    damage(segments[1]);
    const std::string digits = segments[1].substr(0, segments[1].find('.'));
    ASSERT_TRUE(read(Offset(std::stoll(digits))).has_value());
    damage(segments.back());
    ASSERT_TRUE(moving.wait_until_in(kSecondDirectory));
    fill(world, *moving.log, 5);
    EXPECT_EQ(moving.log->end_offset(), Offset(205));
    EXPECT_GE(world.read_all(*moving.log).size(), 200U);
    std::size_t kept = 0;
    const std::string path = std::string(kSecondPath) + "/m-0";
    for (const auto& entry : *world.run(0, world.node->disk().list(path))) {
      kept += entry.name.ends_with(".damaged") ? 1 : 0;
    }
    EXPECT_GE(kept, 2U);
  }
}

// Regression: a bit that had turned where nobody read went along, and nobody was told.
TEST(LogMove, FindsDamageThatNobodyHasRead) {
  MovingLog moving(58);
  World& world = moving.world;
  const std::vector<std::string> segments = moving.segments();
  constexpr std::size_t kDamaged = 5;  // More than a reader has taken out at one time.
  ASSERT_GT(segments.size(), kDamaged + 1);
  for (std::size_t i = 0; i < kDamaged; ++i) {
    // The last one is in use.
    const std::string& name = i == 0 ? segments.back() : segments[i];
    turn_bits(world, "m-0/" + name, record::kBatchHeaderBytes);
  }
  moving.move(kSecondDirectory);
  ASSERT_TRUE(moving.wait_until_in(kSecondDirectory));
  EXPECT_EQ(world.storage->store(0).stats().damaged_ranges, kDamaged);
  EXPECT_EQ(world.storage->store(0).stats().lost_offsets, kDamaged);
  EXPECT_EQ(moving.records_left(), 200 - kDamaged);
  EXPECT_EQ(world.storage->store(0).stats().damaged_ranges, kDamaged) << "all was told before";
}

TEST(LogMove, TakesDamageAlongThatStays) {
  MovingLog moving(59);
  World& world = moving.world;
  const std::string name = moving.segments()[1];
  turn_bits(world, "m-0/" + name, record::kBatchHeaderBytes);
  // The damaged bytes cannot be kept: their file's name is taken.
  const std::string taken = name.substr(0, name.find('.')) + ".damaged.tmp";
  ASSERT_TRUE(
      world.run(0, world.node->disk().make_directories(std::string(kPath) + "/m-0/" + taken))
          .has_value());
  moving.move(kSecondDirectory);
  ASSERT_TRUE(moving.wait_until_in(kSecondDirectory));
  EXPECT_EQ(world.storage->store(0).stats().damaged_ranges, 0U);
  EXPECT_EQ(moving.records_left(), 199U);
  EXPECT_EQ(world.storage->store(0).stats().damaged_ranges, 1U) << "by who read it there";
}

// Regression: the move was over, and with it what would have made space.
TEST(LogMove, GoesOnWhenThereIsSpaceAgain) {
  for (const bool begins_before : {true, false}) {
    SCOPED_TRACE(begins_before);
    MovingLog moving(60);
    World& world = moving.world;
    if (begins_before) {
      world.storage->set_move_rate(2'000);
      moving.move(kSecondDirectory);
      world.simulation.run_for(1s);
    }
    leave_now(world, 0);
    ASSERT_TRUE(world.append(*moving.log, {.value_bytes = 800}).has_value());
    EXPECT_FALSE(world.durable(*moving.log).has_value());
    if (!begins_before) moving.move(kSecondDirectory);
    world.simulation.run_for(10s);
    EXPECT_TRUE(moving.is_in(kFirstDirectory));
    EXPECT_EQ(moving.names_in(kSecondPath).size(), 1U) << "which tells the next start";
    world.storage->set_move_rate(1'000'000);
    make_space(world);
    ASSERT_TRUE(moving.wait_until_in(kSecondDirectory));
    fill(world, *moving.log, 5);
    EXPECT_EQ(moving.log->end_offset(), Offset(205));
    moving.expect_whole();
  }
}

TEST(LogMove, ThatWaitsForSpaceMayBeTakenBack) {
  MovingLog moving(61);
  leave_now(moving.world, 0);
  moving.move(kSecondDirectory);
  moving.world.simulation.run_for(10s);
  moving.move(kFirstDirectory);
  moving.world.simulation.run_for(1s);
  EXPECT_TRUE(moving.names_in(kSecondPath).empty());
  make_space(moving.world);
  moving.world.simulation.run_for(1min);
  EXPECT_TRUE(moving.is_in(kFirstDirectory));
}

// Regression: the copy was whole, and refused until a restart, which might have taken the old files
// for the log.
TEST(LogMove, OutlivesTheDiskThatItLeaves) {
  for (const sim::CrashKind kind : {sim::CrashKind::kProcess, sim::CrashKind::kPower}) {
    MovingLog moving(62);
    World& world = moving.world;
    moving.move(kSecondDirectory);
    ASSERT_TRUE(moving.wait_until_in(kSecondDirectory));
    fill(world, *moving.log, 5);
    ASSERT_TRUE(world.run(0, moving.log->flush()).has_value());
    world.node->disk_faults().error_path = std::string(kSecondPath) + "/m-0";
    world.node->disk_faults().rename_errors = 1'000'000;
    moving.move(kFirstDirectory);
    ASSERT_TRUE(moving.wait_until_in(kFirstDirectory));
    world.simulation.run_for(1s);
    EXPECT_EQ(world.marks("directory offline"), 1U);
    ASSERT_EQ(moving.log->failure(), nullptr) << moving.log->failure()->message;
    fill(world, *moving.log, 5);
    EXPECT_EQ(moving.names_in(kSecondPath), std::vector<std::string>{"m-0"});

    // The controller has not heard of it, and the disk is well again.
    world.node->disk_faults() = {};
    world.assigned = kSecondDirectory;
    moving.restart(kind);
    EXPECT_TRUE(moving.is_in(kFirstDirectory));
    EXPECT_EQ(moving.log->end_offset(), Offset(210));
    moving.expect_whole();

    // What was left is in the way no more.
    moving.move(kSecondDirectory);
    ASSERT_TRUE(moving.wait_until_in(kSecondDirectory));
    fill(world, *moving.log, 5);
    moving.restart(kind);
    EXPECT_TRUE(moving.is_in(kSecondDirectory));
    moving.expect_whole();
  }
}

TEST(LogMove, EndsWhereTheOtherDiskFails) {
  MovingLog moving(52);
  World& world = moving.world;
  world.node->disk_faults().error_path = kSecondPath;
  world.node->disk_faults().write_errors = 1'000'000;
  moving.move(kSecondDirectory);
  world.simulation.run_for(5s);
  EXPECT_TRUE(moving.is_in(kFirstDirectory));
  EXPECT_EQ(moving.log->failure(), nullptr);
  fill(world, *moving.log, 5);
  moving.expect_whole();
}

TEST(LogMove, TakesDeletedRecordsForDeleted) {
  MovingLog moving(53);
  World& world = moving.world;
  world.storage->set_move_rate(2'000);
  moving.move(kSecondDirectory);
  world.simulation.run_for(1s);
  moving.log->set_high_watermark(moving.log->end_offset());
  EXPECT_EQ(world.run(0, moving.log->delete_records_to(Offset(33))), Offset(33));
  ASSERT_TRUE(moving.wait_until_in(kSecondDirectory));
  EXPECT_EQ(moving.log->log_start_offset(), Offset(33));
  world.assigned = kFirstDirectory;  // The old files may still be there.
  moving.restart(sim::CrashKind::kPower);
  EXPECT_EQ(moving.log->log_start_offset(), Offset(33));
  moving.expect_whole();
}

// Regression: the one that waited was the dirtiest each time, and was given up each time.
TEST(LogMove, ThatWaitsForItsTurnLeavesOtherLogsToCompaction) {
  MovingLog moving(55);
  World& world = moving.world;
  world.assigned = kFirstDirectory;
  const LogOptions compacted{
      .segment_bytes = 1'000, .cleanup_delete = false, .cleanup_compact = true};
  Log* const waiting = world.open("k0", 0, compacted, 201);
  Log* const other = world.open("k1", 0, compacted, 202);
  for (Log* log : {waiting, other}) {
    for (int i = 0; i < 50; ++i) {
      const BatchSpec spec{.timestamp = now_of(world), .text = "v", .key = base::as_bytes("key")};
      ASSERT_TRUE(world.append(*log, spec).has_value());
    }
    ASSERT_TRUE(world.durable(*log).has_value());
    log->set_high_watermark(log->end_offset());
  }
  world.storage->set_move_rate(20);
  moving.move(kSecondDirectory);
  world.simulation.run_for(1s);
  moving.log = waiting;
  moving.move(kSecondDirectory);
  const std::uint64_t before = other->size_bytes();
  world.simulation.run_for(1min);
  EXPECT_LT(other->size_bytes(), before);
}

TEST(LogMove, EndsWithTheLog) {
  MovingLog moving(54);
  World& world = moving.world;
  world.storage->set_move_rate(2'000);
  moving.move(kSecondDirectory);
  world.simulation.run_for(1s);
  ASSERT_TRUE(world.run(0, world.storage->store(0).remove(*moving.log)).has_value());
  EXPECT_TRUE(moving.names_in(kSecondPath).empty());
}

}  // namespace
}  // namespace moldau::storage
