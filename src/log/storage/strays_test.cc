// What a start does with files of partitions that the cluster does not know, or whose name has
// another topic by now: a deletion that was cut short is finished, nothing else is deleted.
#include <cstdint>
#include <map>

#include <gtest/gtest.h>

#include "storage/internal/log/log_files.h"
#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

base::TopicPartition named(std::string_view topic) {
  return {base::TopicName(topic), base::PartitionIndex(0)};
}
base::TopicId id(std::uint64_t number) { return base::TopicId(uuid(number)); }

class StraysTest : public ::testing::Test {
 protected:
  void clear(std::vector<Stray> strays) {
    DataDirectory& directory = *world.storage->directories()[0];
    const auto cleared =
        world.run(0, world.storage->store(0).clear_strays(directory, std::move(strays)));
    ASSERT_TRUE(cleared.has_value()) << cleared.error().message;
    world.simulation.run_for(1s);  // The files go in the background.
  }
  // How the directories of the topic's partition are called: "t-0", or "t-0 -stray".
  std::vector<std::string> left_of(std::string_view topic) {
    std::vector<std::string> left;
    for (const std::string& name : world.list("")) {
      const auto parsed = parse_directory_name(name);
      if (!parsed || parsed->partition != named(topic)) continue;
      const std::size_t suffix = name.rfind('-');
      const bool plain = parsed->kind == PartitionDirectoryKind::kNormal;
      left.push_back(plain ? name : named(topic).to_string() + " " + name.substr(suffix));
    }
    return left;
  }
  void put(const std::string& path, const std::string& content) {
    const auto write = [](rt::Disk& disk, std::string file, std::string text) -> rt::Task<> {
      const auto made = co_await disk.make_directories(file.substr(0, file.rfind('/')));
      EXPECT_TRUE(made.has_value());
      const auto written =
          co_await rt::write_file_atomically(disk, file, base::SharedBytes::copy_of(text));
      EXPECT_TRUE(written.has_value());
    };
    world.run(0, write(world.node->disk(), std::string(kPath) + "/" + path, content));
  }

  using Names = std::vector<std::string>;
  World world{1};
};

TEST_F(StraysTest, OnlyFilesOfDeletedTopicsAreDeleted) {
  world.start();
  world.simulation.run_for(2s);  // The journal gets ready.
  const std::map<std::string, std::uint64_t> topics = {
      {"deleted", 100}, {"unknown", 101}, {"made-anew", 102}, {"known", 103}};
  for (const auto& [topic, topic_id] : topics) {
    Log* log = world.open(topic, 0, {}, topic_id);
    fill(world, *log, 5);
    ASSERT_TRUE(world.run(0, log->flush()).has_value());
  }
  world.simulation.run_for(61s);  // The recovery points are in their checkpoint.
  world.crash(sim::CrashKind::kProcess);
  world.start();
  clear({{.partition = named("deleted"), .deleted = {id(99), id(100)}},
         {.partition = named("unknown"), .deleted = {id(99)}},
         {.partition = named("made-anew"), .deleted = {id(102)}, .name_in_use = true},
         {.partition = named("known"), .deleted = {id(99)}, .name_in_use = true}});
  EXPECT_EQ(left_of("deleted"), Names{});
  EXPECT_EQ(left_of("unknown"), Names{"unknown-0 -stray"});
  EXPECT_EQ(left_of("made-anew"), Names{});
  EXPECT_EQ(left_of("known"), Names{"known-0"});
  // Whoever has the name next inherits nothing, and the one that stayed keeps what it has.
  EXPECT_EQ(world.checkpoint("recovery-point-offset-checkpoint"), "known 0 5\n");
  for (const bool again : {false, true}) {
    if (again) {
      world.crash(sim::CrashKind::kPower);
      world.start();
    }
    Log* log = world.open("made-anew", 0, {}, 104);
    ASSERT_NE(log, nullptr);
    EXPECT_EQ(log->end_offset(), Offset(0));
    expect_dense(world, *world.open("known", 0, {}, 103), Offset(0), Offset(5));
  }
}

// Loop 0 clears the strays of all loops, and the journal's replay has just written this one.
TEST_F(StraysTest, AReplicaThatComesBackBeginsEmptyOnEveryLoop) {
  for (const int index : {0, 1}) {
    world.start();
    world.simulation.run_for(2s);
    Log* log = world.open("t", index);
    ASSERT_TRUE(world.append(*log, {}).has_value());
    ASSERT_TRUE(world.durable(*log, index).has_value());
    world.crash(sim::CrashKind::kPower);
    world.start();
    clear({{.partition = {base::TopicName("t"), base::PartitionIndex(index)}, .deleted = {}}});
    log = world.open("t", index);
    ASSERT_NE(log, nullptr) << index;
    EXPECT_EQ(log->end_offset(), Offset(0));
    ASSERT_TRUE(world.stop().has_value());
  }
}

// After a power loss the file with the id may be empty or missing.
TEST_F(StraysTest, FilesWithoutAnIdGoByTheirNameUnlessTheyWereDurable) {
  for (const std::string topic : {"new", "durable", "in-use", "unknown"}) {
    put(topic + "-0/00000000000000000000.log", std::string(100, '\0'));
  }
  put("recovery-point-offset-checkpoint", "0\n1\ndurable 0 7\n");
  world.start();
  clear({{.partition = named("new"), .deleted = {id(99)}},
         {.partition = named("durable"), .deleted = {id(99)}},
         {.partition = named("in-use"), .deleted = {id(99)}, .name_in_use = true},
         {.partition = named("unknown"), .deleted = {}}});
  EXPECT_EQ(left_of("new"), Names{});
  EXPECT_EQ(left_of("durable"), Names{"durable-0 -stray"});
  EXPECT_EQ(left_of("in-use"), Names{"in-use-0"});
  EXPECT_EQ(left_of("unknown"), Names{"unknown-0 -stray"});
}

}  // namespace
}  // namespace moldau::storage
