// What lies in a log that nobody has opened, with damage in it.
#include "storage/closed_log.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

rt::Task<std::vector<std::int64_t>> closed_offsets(rt::Loop& loop, Offset durable) {
  std::vector<std::int64_t> offsets;
  const auto log = co_await ClosedLog::open(loop, "/data/t-0", durable);
  EXPECT_TRUE(log.has_value());
  for (;;) {
    const auto bytes = co_await (*log)->next();
    EXPECT_TRUE(bytes.has_value()) << bytes.error().message;
    if (!bytes || bytes->empty()) co_return offsets;
    record::BatchIterator batches(*bytes);
    for (;;) {
      const auto batch = batches.next();
      if (!batch || !batch->has_value()) break;
      offsets.push_back((*batch)->header().base_offset.value());
    }
  }
}

// Regression: it went on with the next segment, and nobody heard of the rest of this one.
TEST(ClosedLog, GoesOnBehindDamage) {
  World world(1);
  world.start();
  Log* log = world.open("t");
  fill(world, *log, 6);
  ASSERT_TRUE(log->roll().has_value());
  fill(world, *log, 6);
  ASSERT_TRUE(world.stop().has_value());
  const std::size_t size = record::kBatchHeaderBytes + make_batch({.text = "0:0"}).body.size();
  turn_bits(world, "t-0/00000000000000000000.log", 2 * size + record::kBatchHeaderBytes);
  turn_bits(world, "t-0/00000000000000000006.log", 3 * size + record::kBatchHeaderBytes);
  const auto read = [&](std::int64_t durable) {
    return world.run(0, closed_offsets(world.node->loop(0), Offset(durable)));
  };
  EXPECT_EQ(read(12), (std::vector<std::int64_t>{0, 1, 3, 4, 5, 6, 7, 8, 10, 11}));
  // The last one may end there because of a crash, and then the log does.
  EXPECT_EQ(read(9), (std::vector<std::int64_t>{0, 1, 3, 4, 5, 6, 7, 8}));
}

}  // namespace
}  // namespace moldau::storage
