// The numbers of this very process, against what it does itself.
#include "io/process_stats.h"

#include <sys/mman.h>

#include <gtest/gtest.h>

#include "io/internal/clock.h"
#include "io/internal/descriptor.h"

namespace moldau::io {
namespace {

TEST(ProcessStats, KnowThisProcess) {
  const rt::ProcessStats before = process_stats();
  EXPECT_GT(before.started, internal::wall_clock_now() - 3'600'000) << "this test is quick";
  EXPECT_LE(before.started, internal::wall_clock_now() + 1'000) << "to a second";
  EXPECT_GT(before.cpu, base::Duration(0));
  EXPECT_GE(before.open_files, 3U);
  EXPECT_GT(before.open_files_max, before.open_files);
  const internal::Descriptor one(::dup(0));
  EXPECT_EQ(process_stats().open_files, before.open_files + 1);
}

// The difference of two readings proves nothing, because other pages can leave between them. For
// example, ThreadSanitizer's mmap() frees what it had noted about the same addresses.
TEST(ProcessStats, CountTouchedPagesAsResidentAndReservedOnesNot) {
  constexpr std::size_t kTouchedBytes = std::size_t{64} << 20;
  constexpr std::size_t kReservedBytes = std::size_t{2} << 30;
  void* const reserved =
      ::mmap(nullptr, kReservedBytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  ASSERT_NE(reserved, MAP_FAILED);
  ASSERT_EQ(::mmap(reserved, kTouchedBytes, PROT_READ | PROT_WRITE,
                   MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED | MAP_POPULATE, -1, 0),
            reserved);
  const rt::ProcessStats stats = process_stats();
  ::munmap(reserved, kReservedBytes);
  EXPECT_GE(stats.resident_bytes, kTouchedBytes);
  EXPECT_LT(stats.resident_bytes, kReservedBytes);
}

}  // namespace
}  // namespace moldau::io
