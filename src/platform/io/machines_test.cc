// Machines that are unlike most: a sandbox, a file system without a size, a linked directory, few
// descriptors, a stop that hangs.
#include <array>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <string>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <gtest/gtest.h>

#include "io/deadline.h"
#include "io/internal/descriptor.h"
#include "io/internal/epoll.h"
#include "io/internal/file_calls.h"
#include "io/internal/testing.h"
#include "rt/scope.h"
#include "rt/sleep.h"

namespace moldau::io {
namespace {

[[noreturn]] void wait_in_a_sandbox() {
  std::array<sock_filter, 4> code{{BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
                                   BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_epoll_pwait2, 0, 1),
                                   BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
                                   BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)}};
  const sock_fprog program{.len = code.size(), .filter = code.data()};
  if (::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) ::_exit(2);
  if (::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) != 0) ::_exit(2);
  internal::Epoll epoll;
  if (!epoll.open()) ::_exit(3);
  std::ignore = epoll.wait(std::chrono::milliseconds(1));
  ::_exit(0);
}

TEST(Machines, ASandboxMayRefuseTheNewerWaitWithEperm) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(wait_in_a_sandbox(), testing::ExitedWithCode(0), "");
}

TEST(Machines, AFileSystemWithoutASizeIsNotFull) {
  const auto space = internal::disk_space("/proc");
  ASSERT_TRUE(space.has_value());
  EXPECT_GT(space->free_bytes, std::uint64_t{1} << 40);
}

TEST(Machines, FilesBehindALinkGoWithIt) {
  const internal::TemporaryFolder folder;
  const std::string target = folder.path() + "/other-disk";
  const std::string link = folder.path() + "/t-0";
  std::filesystem::create_directories(target + "/lost+found");
  std::ofstream(target + "/0.log") << "private";
  std::filesystem::create_directory_symlink(target, link);
  ASSERT_TRUE(internal::remove_file_tree(link).has_value());
  EXPECT_FALSE(std::filesystem::is_symlink(link));
  EXPECT_FALSE(std::filesystem::exists(target + "/0.log"));
  EXPECT_TRUE(std::filesystem::exists(target + "/lost+found"));
}

rt::Task<> raise_limit_soon(rt::Loop* loop, rlimit limit) {
  co_await rt::sleep_for(*loop, std::chrono::milliseconds(20));
  EXPECT_EQ(::setrlimit(RLIMIT_NOFILE, &limit), 0);
}

rt::Task<> open_without_descriptors(rt::Loop* loop, std::string path) {
  rlimit before{};
  EXPECT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
  const int next_free = internal::Descriptor(::open("/dev/null", O_RDONLY | O_CLOEXEC)).get();
  const rlimit tight{.rlim_cur = static_cast<rlim_t>(next_free), .rlim_max = before.rlim_max};
  rt::Scope scope(*loop);
  scope.spawn(raise_limit_soon(loop, before));
  ::setrlimit(RLIMIT_NOFILE, &tight);
  const bool opened = (co_await loop->disk().open(path, rt::OpenMode::kCreate)).has_value();
  co_await scope.join();
  EXPECT_TRUE(opened);
}

TEST(Machines, AnOpenWaitsAMomentForADescriptor) {
  const internal::TemporaryFolder folder;
  const auto runtime = internal::make_runtime(1, DiskBackend::kWorkers);
  EXPECT_EQ(runtime->run(internal::as_main(
                open_without_descriptors(&runtime->loop(0), folder.path() + "/file"))),
            0);
}

[[noreturn]] void hang_in_a_stop() {
  exit_after(std::chrono::milliseconds(10), "it hangs\n", 7);
  for (;;) ::pause();
}

TEST(Machines, AStopThatHangsEndsAtItsDeadline) {
  // Earlier tests leave threads behind, and a copy of such a process must not start one.
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(hang_in_a_stop(), testing::ExitedWithCode(7), "it hangs");
}

}  // namespace
}  // namespace moldau::io
