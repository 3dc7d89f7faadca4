// A log that does not fit what the journal holds of it: it must not go on at an end that gives
// acknowledged offsets out again. It is not served, what the journal had is kept, and everything
// else goes on.
#include <string>
#include <tuple>

#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

constexpr std::string_view kSegment = "t-0/00000000000000000000.log";

void put_segment(World& world, std::string_view content) {
  world
      .run(0, rt::write_file_atomically(world.node->disk(),
                                        std::string(kPath) + "/" + std::string(kSegment),
                                        base::SharedBytes::copy_of(content)))
      .value();
}

Result<Log*> try_open(World& world) {
  const LogSpec spec{.partition = {base::TopicName("t"), base::PartitionIndex(0)},
                     .topic_id = base::TopicId(uuid(100)),
                     .options = {}};
  DataDirectory& directory = **world.storage->place(spec);
  return world.run(0, world.storage->store(0).open(directory, spec, nullptr));
}

// A large batch, which is synced in place, then `count` small ones in the journal; and a second
// log.
struct TwoLogs {
  explicit TwoLogs(std::uint64_t seed) : world(seed) {
    world.start();
    Log* log = world.open("t");
    Log* other = open_other();
    world.simulation.run_for(2s);  // The journal gets ready.
    EXPECT_TRUE(
        world.append(*log, {.value_bytes = 200'000, .timestamp = now_of(world)}).has_value());
    EXPECT_TRUE(world.durable(*log).has_value());
    fill(world, *log, 10);
    fill(world, *other, 10);
    world.crash(sim::CrashKind::kProcess);
    segment = world.file(std::string(kSegment));
  }

  Log* open_other() { return world.open("other", 0, {}, 300); }

  // Not served, after this start and later ones, when the journal has its regions back.
  void expect_refused(const std::string& kept_name, const std::string& kept) {
    for (const auto kind : {sim::CrashKind::kProcess, sim::CrashKind::kPower}) {
      world.start();
      const auto refused = try_open(world);
      ASSERT_FALSE(refused.has_value()) << "it ends at " << (*refused)->end_offset().value();
      EXPECT_EQ(refused.error().code, ErrorCode::kKafkaStorageError);
      EXPECT_NE(refused.error().message.find("/data/t-0 is not served: " + kept_name),
                std::string::npos)
          << refused.error().message;
      EXPECT_EQ(world.file("t-0/" + kept_name), kept);
      expect_dense(world, *open_other(), Offset(0), Offset(10));
      world.simulation.run_for(5s);
      EXPECT_GT(world.marks("journal region recycled"), 0U) << "one log keeps the journal full";
      world.crash(kind);
    }
    world.start();
    EXPECT_FALSE(try_open(world).has_value());
    EXPECT_TRUE(world.stop().has_value()) << "it must not keep the node from stopping";
  }

  World world;
  std::string segment;  // as it was
};

TEST(RefusedEntry, OfALogWithAnothersBatchKeepsItOffline) {
  TwoLogs logs(1);
  // Somebody cut the log behind its first batch and appended one of their own.
  const auto first = record::peek_batch_size(base::as_bytes(logs.segment));
  ASSERT_TRUE(first.has_value() && first->has_value());
  const auto end = static_cast<std::size_t>(**first);
  auto foreign = make_batch({.value_bytes = 500});
  foreign.assign(Offset(1), LeaderEpoch(9));
  const std::string theirs = logs.segment.substr(0, end) + std::string(foreign.flatten().text());
  put_segment(logs.world, theirs);
  logs.expect_refused("00000000000000000001.refused", logs.segment.substr(end));
  EXPECT_EQ(logs.world.file(std::string(kSegment)), theirs);
}

// What is missing before an entry is lost, and only that: it was on the disk once.
TEST(RefusedEntry, BytesThatAreMissingBeforeItKeepNothingElseOffline) {
  TwoLogs logs(2);
  World& world = logs.world;
  const auto first = record::peek_batch_size(base::as_bytes(logs.segment));
  ASSERT_TRUE(first.has_value() && first->has_value());
  put_segment(world, "");
  for (const auto kind : {sim::CrashKind::kProcess, sim::CrashKind::kPower}) {
    world.start();
    Log* log = world.open("t");
    ASSERT_NE(log, nullptr);
    EXPECT_EQ(log->end_offset(), Offset(11));
    auto values = world.read_all(*log);
    values.erase(Offset(0));  // The placeholder's.
    ASSERT_EQ(values.size(), 10U);
    EXPECT_EQ(values.at(Offset(1)), "0:1");
    const std::string segment = world.file(std::string(kSegment));
    EXPECT_EQ(segment.substr(**first), logs.segment.substr(**first));
    expect_dense(world, *logs.open_other(), Offset(0), Offset(10));
    world.crash(kind);
  }
  EXPECT_EQ(world.marks("journal entry refused"), 0U);
}

// A start that ends before the journal has its regions back leaves the next one the same work.
TEST(RefusedEntry, ARepeatedReplayKeepsItOnce) {
  World world(3);
  world.start();
  Log* log = world.open("t");
  world.simulation.run_for(2s);                       // The journal gets ready.
  for (int i = 0; i < 10; ++i) fill(world, *log, 1);  // Each an entry of its own.
  world.crash(sim::CrashKind::kProcess);
  const std::string whole = world.file(std::string(kSegment));
  std::size_t end = 0;
  for (int i = 0; i < 5; ++i) {
    end += record::peek_batch_size(base::as_bytes(whole).subspan(end)).value().value();
  }
  auto foreign = make_batch({.value_bytes = 500});
  foreign.assign(Offset(5), LeaderEpoch(9));
  put_segment(world, whole.substr(0, end) + std::string(foreign.flatten().text()));
  for (int start = 1; start <= 2; ++start) {
    SCOPED_TRACE(start);
    world.start();
    EXPECT_FALSE(try_open(world).has_value());
    EXPECT_EQ(world.file("t-0/00000000000000000005.refused"), whole.substr(end));
    int kept = 0;
    for (const std::string& name : world.list("t-0")) kept += name.ends_with(".refused") ? 1 : 0;
    EXPECT_EQ(kept, 1);
    world.crash(sim::CrashKind::kProcess);
  }
}

}  // namespace
}  // namespace moldau::storage
