// Which cores begin to poll, on a machine that is made up.
#include "io/internal/idle_polling.h"

#include <cerrno>
#include <latch>
#include <tuple>

#include <gtest/gtest.h>

#include "io/internal/testing.h"

namespace moldau::io::internal {
namespace {

using namespace std::chrono_literals;

// Two cores.
struct Setting {
  IdlePoll mode = IdlePoll::kAuto;
  std::size_t loops = 2;
  bool has_quota = false;
  std::uint64_t woken_a_look = 25;  // on each loop
  base::Duration stolen_a_look = 1h;
  base::Duration idle_a_look = 100ms;
};

// The pool has one thread: what was submitted before has run.
void drain(ThreadPool& pool) {
  struct Last : PoolTask {
    Last() : PoolTask([](PoolTask& task) { static_cast<Last&>(task).ran.count_down(); }) {}
    std::latch ran{1};
  } last;
  pool.submit(last);
  last.ran.wait();
}

bool wanted = false;
rt::IoResult<pthread_t> refuse(const std::string&, std::size_t, void* (*)(void*), void*) {
  wanted = true;
  return std::unexpected(rt::io_error_from_errno(EAGAIN));
}

// No thread can be had, which tells whether one was wanted, and must end the looks.
bool wants_to_poll(const Setting& setting) {
  const auto runtime =
      Runtime::create({.cores = setting.loops, .log_level = base::LogLevel::kError});
  CpuTimes times;
  wanted = false;
  const Machine machine{.cpus = {0, 1},
                        .has_quota = setting.has_quota,
                        .times = [&] { return std::vector(2, times); },
                        .starter = &refuse};
  NoLog log;
  ThreadPool pool("test", 1, log);
  EXPECT_TRUE(pool.start());
  IdlePolling polling(setting.mode, machine, (*runtime)->loops(), pool);
  for (int look = 0; look < 20 && !wanted; ++look) {
    for (rt::Loop* loop : (*runtime)->loops()) {
      for (std::uint64_t i = 0; i < setting.woken_a_look; ++i) loop->count_reader_woken();
    }
    times = {.idle = times.idle + setting.idle_a_look,
             .stolen = times.stolen + setting.stolen_a_look};
    std::ignore = polling.look();
    drain(pool);
  }
  if (wanted) EXPECT_FALSE(polling.look());
  return wanted;
}

TEST(IdlePolling, BeginsWhereReadersWaitOnASlowHost) {
  EXPECT_TRUE(wants_to_poll({}));
  EXPECT_FALSE(wants_to_poll({.woken_a_look = 24}));
  EXPECT_FALSE(wants_to_poll({.stolen_a_look = 0s}));
  EXPECT_FALSE(wants_to_poll({.mode = IdlePoll::kNever}));
}

TEST(IdlePolling, LeavesCoresAloneThatAreNotAllTheNodes) {
  EXPECT_FALSE(wants_to_poll({.has_quota = true}));
  EXPECT_FALSE(wants_to_poll({.loops = 1, .woken_a_look = 1000}));
}

TEST(IdlePolling, AlwaysAsksOnlyForReaders) {
  EXPECT_TRUE(wants_to_poll({.mode = IdlePoll::kAlways, .has_quota = true, .stolen_a_look = 0s}));
  EXPECT_FALSE(wants_to_poll({.mode = IdlePoll::kAlways, .woken_a_look = 0}));
}

// On such cores the threads starved, and a process that was killed took 8 s to end.
TEST(IdlePolling, NotOnCoresThatAreBusy) {
  EXPECT_FALSE(wants_to_poll({.mode = IdlePoll::kAlways, .idle_a_look = 10ms}));
}

}  // namespace
}  // namespace moldau::io::internal
