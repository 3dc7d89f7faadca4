#include "io/internal/direct_reader.h"

#include <string>

#include <gtest/gtest.h>

#include "io/internal/testing.h"

namespace moldau::io::internal {
namespace {

rt::Task<> read_past_the_cache(Runtime* runtime, std::string path) {
  rt::Disk& disk = runtime->loop(0).disk();
  std::string all;
  while (all.size() < 5'000'000) all += std::to_string(all.size());
  const std::size_t size = all.size();
  EXPECT_TRUE(co_await rt::replace_file(disk, path, base::SharedBytes::copy_of(all)));
  const rt::FileRef file = (co_await disk.open(path, rt::OpenMode::kRead)).value();
  {
    const PinnedFile pinned(path);
    EXPECT_TRUE((co_await disk.read_directly({file, 0, size})).empty()) << "it is cached";
  }
  co_await disk.forget(file, 0, 2 * size);
  if (!disk.map_cached({file, size - 1, 1}).empty()) co_return;  // The folder is in memory.
  for (const std::size_t from : {0UL, 4'097UL, 2'000'000UL, size - 1}) {
    const base::SharedBytes bytes = co_await disk.read_directly({file, from, size - from});
    EXPECT_TRUE(bytes.text() == all.substr(from)) << from;
  }
  EXPECT_TRUE((co_await disk.read_directly({file, 1, size})).empty()) << "beyond its end";
  EXPECT_TRUE(co_await rt::replace_file(disk, path, base::SharedBytes::copy_of("other")));
  EXPECT_TRUE((co_await disk.read_directly({file, 0, 5})).empty());
}

TEST(DirectReader, BringsTheRangeOrNothing) {
  const TemporaryFolder folder;
  const auto runtime = make_runtime(1, DiskBackend::kWorkers);
  EXPECT_EQ(runtime->run(as_main(read_past_the_cache(runtime.get(), folder.path() + "/f"))), 0);
}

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
