#include "io/internal/direct_reader.h"

#include <gtest/gtest.h>

namespace moldau::io::internal {
namespace {

TEST(ReadPace, ADiskIsSlowForAWhileAfterManySlowReadsInARow) {
  ReadPace pace;
  base::Instant now;
  const auto read = [&](std::size_t times, int milliseconds) {
    for (std::size_t i = 0; i < times; ++i) {
      const base::Instant began = now;
      now = now + std::chrono::milliseconds(milliseconds);
      pace.note(2'000'000, began, now);
    }
  };
  read(ReadPace::kSlowReadsMax - 1, 3);
  read(1, 2);
  read(ReadPace::kSlowReadsMax - 1, 3);
  EXPECT_FALSE(pace.is_slow(now));
  read(1, 3);
  EXPECT_TRUE(pace.is_slow(now));
  EXPECT_FALSE(pace.is_slow(now + ReadPace::kSlowFor));
}

}  // namespace
}  // namespace moldau::io::internal
