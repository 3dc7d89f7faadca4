// Readers of a log that drops all its records and starts anew at another offset.
#include <cstdint>
#include <tuple>

#include <gtest/gtest.h>

#include "rt/scope.h"
#include "rt/sleep.h"
#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

using namespace testing;

// Each reader asks until the log has its new start.
rt::Task<> read_through_restart(rt::Loop* loop, Log* log, int kind) {
  while (log->log_start_offset() == Offset(0)) {
    if (kind == 0) {
      std::ignore = co_await log->read({.from = Offset(0), .upto = Offset(60), .bytes_max = 500});
    } else if (kind == 1) {
      std::ignore = co_await log->time_at(Offset(0));
    } else if (kind == 2) {
      std::ignore = co_await log->offset_for_timestamp(base::Timestamp(0), Offset(60));
    } else {
      std::ignore = co_await log->offset_for_max_timestamp();
    }
    co_await rt::sleep_for(*loop, 10us);
  }
}

rt::Task<bool> restart_under_readers(rt::Loop* loop, Log* log) {
  rt::Scope readers(*loop);
  for (const int kind : {0, 1, 2, 3}) readers.spawn(read_through_restart(loop, log, kind));
  const auto done = co_await log->truncate_fully_and_start_at(Offset(500));
  co_await readers.join();
  co_return done.has_value();
}

// For a moment the log has no segment.
TEST(Truncate, RestartsALogThatIsBeingRead) {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    World world(seed);
    world.start();
    const LogOptions options{.segment_bytes = 2'000};
    fill(world, *world.open("t", 0, options), 60);
    ASSERT_TRUE(world.stop().has_value());  // so that reads go to the disk
    world.start();
    Log* log = world.open("t", 0, options);
    ASSERT_TRUE(world.run(0, restart_under_readers(&world.node->loop(0), log)));
    EXPECT_EQ(log->end_offset(), Offset(500));
  }
}

}  // namespace
}  // namespace moldau::storage
