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
  // Not from the heap, which may hand out pages that are resident already.
  constexpr std::size_t kTouchedBytes = std::size_t{32} << 20;
  void* const touched = ::mmap(nullptr, kTouchedBytes, PROT_READ | PROT_WRITE,
                               MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
  ASSERT_NE(touched, MAP_FAILED);
  const rt::ProcessStats after = process_stats();
  ::munmap(touched, kTouchedBytes);
  EXPECT_EQ(after.open_files, before.open_files + 1);
  EXPECT_GT(after.resident_bytes, before.resident_bytes + (std::size_t{16} << 20));
}

}  // namespace
}  // namespace moldau::io
