// In which data directory a log is made and found, also when one of them was away for a while.
#include <string>

#include <gtest/gtest.h>

#include "storage/internal/two_directories_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

constexpr std::uint64_t kAnotherTopic = 99;

LogSpec spec_of(const std::string& topic, int partition = 0) {
  return {.partition = {base::TopicName(topic), base::PartitionIndex(partition)},
          .topic_id = base::TopicId(uuid(number_of(topic)))};
}

// A topic that got the name of one that was deleted.
LogSpec anew(const std::string& topic) {
  LogSpec spec = spec_of(topic);
  spec.topic_id = base::TopicId(uuid(kAnotherTopic));
  return spec;
}

std::string path_of(const World& world, const LogSpec& spec, const ReplicaOrigin& origin = {}) {
  const auto placed = world.storage->place(spec, origin);
  return placed ? (*placed)->path() : placed.error().message;
}

// As a log that came to this node since its start.
Log* make_log(World& world, const LogSpec& spec) {
  DataDirectory& directory = **world.storage->place(spec, {.is_new = true});
  auto log = world.run(0, world.storage->store(0).open(directory, spec, nullptr));
  EXPECT_TRUE(log.has_value()) << log.error().message;
  EXPECT_TRUE(world.run(0, (*log)->prepare()).has_value());
  return *log;
}

void let_second_fail(World& world) {
  world.node->disk_faults().error_path = kSecondPath;
  world.node->disk_faults().read_errors = 1'000'000;
}

TEST(Placement, GoesWhereTheFewestLogsAre) {
  TwoDirectories two(40);
  World& world = two.world;
  for (Log* log : {two.a, two.c}) {
    ASSERT_TRUE(world.run(0, world.storage->store(0).remove(*log)).has_value());
  }
  EXPECT_EQ(path_of(world, spec_of("e"), {.is_new = true}), kPath);
  EXPECT_EQ(path_of(world, spec_of("f"), {.is_new = true}), kPath);
  EXPECT_EQ(path_of(world, spec_of("g"), {.is_new = true}), kPath) << "the first of equals";
  EXPECT_EQ(path_of(world, spec_of("h"), {.is_new = true}), kSecondPath);
}

TEST(Placement, FollowsTheController) {
  TwoDirectories two(41);
  const ReplicaOrigin second{.is_new = true, .assigned = base::DirectoryId(uuid(8))};
  for (const char* topic : {"e", "f", "g"}) {
    EXPECT_EQ(path_of(two.world, spec_of(topic), second), kSecondPath);
  }
  const ReplicaOrigin unknown{.is_new = true, .assigned = base::DirectoryId(uuid(99))};
  EXPECT_EQ(path_of(two.world, spec_of("h"), unknown), kPath);
  two.restart(sim::CrashKind::kProcess);
  EXPECT_EQ(path_of(two.world, spec_of("a"), {.assigned = second.assigned}), kPath)
      << "where its files are";
}

TEST(Placement, AvoidsCordonedDirectoriesWhileThereAreOthers) {
  TwoDirectories two(46);
  Storage& storage = *two.world.storage;
  storage.set_cordoned({std::string(kPath)});
  for (const char* topic : {"e", "f", "g", "h"}) {
    EXPECT_EQ(path_of(two.world, spec_of(topic), {.is_new = true}), kSecondPath);
  }
  const ReplicaOrigin first{.is_new = true, .assigned = base::DirectoryId(uuid(7))};
  EXPECT_EQ(path_of(two.world, spec_of("i"), first), kPath) << "as the controller says";
  storage.set_cordoned({std::string(kPath), std::string(kSecondPath)});
  EXPECT_EQ(path_of(two.world, spec_of("j"), {.is_new = true}), kPath) << "it has fewer logs";
  storage.set_cordoned({std::string(kSecondPath)});
  EXPECT_EQ(path_of(two.world, spec_of("k"), {.is_new = true}), kPath);
}

// Regression: the journal of a directory that was away was discarded, for others had registered and
// the quorum had gone on.
TEST(AbsentDirectory, IsLeftOutAndLosesNothing) {
  TwoDirectories two(42);
  World& world = two.world;
  world.crash(sim::CrashKind::kPower);
  let_second_fail(world);
  world.start();
  EXPECT_EQ(world.storage->directories().size(), 1U);
  ASSERT_EQ(world.storage->space().size(), 2U);
  EXPECT_TRUE(world.storage->space()[1].offline.starts_with("data directory /more is offline: "));
  EXPECT_EQ(two.open("a")->end_offset(), Offset(5));
  const auto lost = world.storage->place(spec_of("d", 1));
  ASSERT_FALSE(lost.has_value()) << "it must not begin anew";
  EXPECT_TRUE(lost.error().offline);
  fill(world, *make_log(world, spec_of("new")), 3);

  two.restart(sim::CrashKind::kPower);
  EXPECT_EQ(two.a->end_offset(), Offset(5));
  EXPECT_EQ(two.b->end_offset(), Offset(5));
  EXPECT_EQ(two.d->end_offset(), Offset(5));
  EXPECT_EQ(path_of(world, spec_of("new")), kPath);
}

TEST(AbsentDirectory, HasTheFilesOfFormerTopics) {
  TwoDirectories two(43);
  World& world = two.world;
  ASSERT_TRUE(world.stop().has_value());
  let_second_fail(world);
  world.start();
  fill(world, *make_log(world, anew("b")), 3);
  ASSERT_TRUE(world.stop().has_value());
  world.node->disk_faults() = {};
  world.start();
  EXPECT_EQ(path_of(world, anew("b")), kPath);
  EXPECT_EQ(path_of(world, spec_of("b")), kSecondPath);
}

// Deleted while the directory was away, and come again.
TEST(AbsentDirectory, MayHaveAnOlderCopy) {
  TwoDirectories two(44);
  World& world = two.world;
  ASSERT_TRUE(world.stop().has_value());
  let_second_fail(world);
  world.start();
  fill(world, *make_log(world, spec_of("b")), 3);
  ASSERT_TRUE(world.stop().has_value());
  world.node->disk_faults() = {};
  world.start();
  EXPECT_EQ(path_of(world, spec_of("b"), {.assigned = base::DirectoryId(uuid(7))}), kPath);
  EXPECT_EQ(path_of(world, spec_of("b"), {.assigned = base::DirectoryId(uuid(8))}), kSecondPath);
  EXPECT_NE(path_of(world, spec_of("b")).find("two copies"), std::string::npos);
}

// The controller knows the log there: files of it in another directory are what a move has left.
TEST(AbsentDirectory, MayHaveTheNewerCopy) {
  TwoDirectories two(46);
  World& world = two.world;
  world.crash(sim::CrashKind::kPower);
  let_second_fail(world);
  world.start();
  EXPECT_EQ(path_of(world, spec_of("a"), {.assigned = base::DirectoryId(uuid(7))}), kPath);
  const std::string why = path_of(world, spec_of("a"), {.assigned = base::DirectoryId(uuid(8))});
  EXPECT_NE(why.find("in no data directory that works"), std::string::npos) << why;
}

TEST(AbsentDirectory, MayNotBeThatOfTheMetadataLog) {
  TwoDirectories two(45);
  World& world = two.world;
  ASSERT_TRUE(world.stop().has_value());
  world.node->disk_faults().error_path = kPath;
  world.node->disk_faults().read_errors = 1'000'000;
  const auto opened = world.run(0, Storage::open(world.node->loops(), world.options()));
  ASSERT_FALSE(opened.has_value());
  EXPECT_NE(opened.error().message.find("cannot read /data/"), std::string::npos)
      << opened.error().message;
}

}  // namespace
}  // namespace moldau::storage
