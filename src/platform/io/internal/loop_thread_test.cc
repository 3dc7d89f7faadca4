// Loops that share threads and change them. The thread sanitizer judges the hand-overs.
#include "io/internal/loop_thread.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <set>
#include <string>
#include <thread>
#include <unistd.h>
#include <vector>

#include <gtest/gtest.h>

#include "base/rng.h"
#include "io/internal/event_loop.h"
#include "io/internal/testing.h"
#include "rt/call.h"
#include "rt/net.h"
#include "rt/scope.h"
#include "rt/sleep.h"
#include "rt/work.h"

namespace moldau::io::internal {
namespace {

constexpr std::size_t kMovingLoops = 5;

EventLoop& event_loop(const Runtime& runtime, std::size_t index) {
  return dynamic_cast<EventLoop&>(runtime.loop(index));
}

// Without a watcher, whose hand-overs would make up for a wake that was lost.
std::unique_ptr<Runtime> make_unwatched(DiskBackend disk) {
  auto runtime =
      Runtime::create({.cores = kMovingLoops, .disk = disk, .log_level = base::LogLevel::kWarn});
  return runtime ? std::move(*runtime) : nullptr;
}

// What lives on a loop. None of it is atomic.
struct Resident {
  std::unique_ptr<rt::Listener> listener;
  rt::ConnectionPtr near;
  rt::ConnectionPtr far;
  rt::FileRef file;
  std::size_t calls_made = 0;
  std::size_t calls_received = 0;
  std::set<pid_t> threads;
};
using Residents = std::array<Resident, kMovingLoops>;

rt::Task<> connect_anew(rt::Loop* loop, Resident* self) {
  auto near = co_await loop->net().connect(self->listener->local(), std::chrono::minutes(2), {});
  CO_ASSERT(near.has_value());
  auto far = co_await self->listener->accept({});
  CO_ASSERT(far.has_value());
  self->near = std::move(*near);
  self->far = std::move(*far);
}

rt::Task<> move_in(rt::Loop* loop, Resident* self, std::string path) {
  const rt::Endpoint any_port{.host = "127.0.0.1", .port = 0};
  auto listener = co_await loop->net().listen(any_port);
  auto file = co_await loop->disk().open(std::move(path), rt::OpenMode::kCreate);
  CO_ASSERT(listener.has_value() && file.has_value());
  self->listener = std::move(*listener);
  self->file = *file;
  co_await connect_anew(loop, self);
}

rt::Task<> move_out(Resident* self) {
  self->near.reset();
  self->far.reset();
  self->listener.reset();
  self->file = nullptr;
  co_return;
}

rt::Task<> expect_byte(rt::Connection* from, std::byte sent) {
  std::array<std::byte, 1> got{};
  CO_ASSERT(co_await from->receive(got));
  EXPECT_EQ(got[0], sent);
}

// The receiver waits first, so only an event of the socket wakes it.
rt::Task<> pass_byte(rt::Loop* loop, Resident* self, std::byte value) {
  rt::Scope scope(*loop);
  scope.spawn(expect_byte(self->far.get(), value));
  co_await rt::sleep_for(*loop, std::chrono::nanoseconds(1));
  const std::array sent{value};
  EXPECT_TRUE(co_await self->near->send(base::Bytes(sent)));
  co_await scope.join();
}

rt::Task<> store_byte(rt::Loop* loop, Resident* self, std::byte value) {
  const std::array written{value};
  std::array<std::byte, 1> read{};
  CO_ASSERT(co_await loop->disk().write_at(self->file, 0, base::Bytes(written)));
  CO_ASSERT(co_await loop->disk().sync(self->file));
  CO_ASSERT(co_await loop->disk().read_at(self->file, 0, read));
  EXPECT_EQ(read, written);
}

rt::Task<> receive_call(Resident* self) {
  ++self->calls_received;
  co_return;
}

rt::Task<> live_a_while(const Runtime* runtime, Residents* all, std::size_t index,
                        std::uint64_t seed) {
  base::Rng rng(seed);
  rt::Loop& loop = runtime->loop(index);
  Resident& self = (*all)[index];
  for (int step = 0; step < 6; ++step) {
    const std::uint64_t kind = rng.below(32);
    const auto value = static_cast<std::byte>(rng.next());
    if (kind < 12) {
      const std::size_t other = rng.below(kMovingLoops);
      ++self.calls_made;
      co_await rt::call(loop, runtime->loop(other), receive_call(&(*all)[other]));
    } else if (kind < 24) {
      co_await pass_byte(&loop, &self, value);
    } else if (kind < 27) {
      co_await rt::sleep_for(loop, std::chrono::microseconds(rng.below(100)));
    } else if (kind < 30) {
      const std::byte returned = co_await rt::run_work(loop, [value] { return value; });
      EXPECT_EQ(returned, value);
    } else if (kind == 30) {
      co_await connect_anew(&loop, &self);
    } else {
      co_await store_byte(&loop, &self, value);
    }
    EXPECT_TRUE(loop.is_current());
    self.threads.insert(::gettid());
  }
}

void shuffle_loops(const Runtime* runtime, std::uint64_t seed) {
  base::Rng rng(seed);
  for (std::uint64_t left = rng.below(12); left > 0; --left) {
    event_loop(*runtime, rng.below(kMovingLoops)).hand_over(rng.below(kMovingLoops));
    if (rng.chance(1, 2)) std::this_thread::sleep_for(std::chrono::microseconds(rng.below(50)));
  }
}

// A hand-over gives a turn. So each round has few, and never ends if one of them has lost a wake.
rt::Task<> live_through_hand_overs(const Runtime* runtime, std::string folder, std::uint64_t seed) {
  base::Rng rng(seed);
  rt::Loop& first = runtime->loop(0);
  Residents all;
  for (std::size_t i = 0; i < kMovingLoops; ++i) {
    rt::Loop& loop = runtime->loop(i);
    co_await rt::call(first, loop, move_in(&loop, &all[i], folder + "/" + std::to_string(i)));
  }
  for (int round = 0; round < 100 && !testing::Test::HasFailure(); ++round) {
    std::thread shuffler(shuffle_loops, runtime, rng.next());
    rt::Scope scope(first);
    for (std::size_t i = 0; i < kMovingLoops; ++i) {
      scope.spawn(rt::call(first, runtime->loop(i), live_a_while(runtime, &all, i, rng.next())));
    }
    co_await scope.join();
    shuffler.join();
  }
  std::size_t made = 0;
  std::size_t received = 0;
  for (std::size_t i = 0; i < kMovingLoops; ++i) {
    co_await rt::call(first, runtime->loop(i), move_out(&all[i]));
    made += all[i].calls_made;
    received += all[i].calls_received;
    EXPECT_GT(all[i].threads.size(), 1U);
  }
  EXPECT_EQ(made, received);
}

class HandOver : public testing::TestWithParam<DiskBackend> {};
INSTANTIATE_TEST_SUITE_P(Backend, HandOver,
                         testing::Values(DiskBackend::kUring, DiskBackend::kWorkers),
                         [](const auto& info) { return std::string(to_string(info.param)); });

// --gtest_random_seed=N --gtest_shuffle --gtest_repeat=M tries other seeds.
TEST_P(HandOver, LosesNoJobTimerEventOrCompletion) {
  const int first = GTEST_FLAG_GET(shuffle) ? testing::UnitTest::GetInstance()->random_seed() : 0;
  for (int i = 0; i < 3; ++i) {
    const auto seed = static_cast<std::uint64_t>((3 * first) + i);
    SCOPED_TRACE("seed " + std::to_string(seed));
    const TemporaryFolder folder;
    const auto runtime = make_unwatched(GetParam());
    if (runtime == nullptr && GetParam() == DiskBackend::kUring) GTEST_SKIP() << "no io_uring";
    ASSERT_NE(runtime, nullptr);
    const int code =
        runtime->run(as_main(live_through_hand_overs(runtime.get(), folder.path(), seed)));
    EXPECT_EQ(code, 0);
  }
}

rt::Task<pid_t> thread_of_loop() { co_return ::gettid(); }

// As a request quota times it: another loop of the thread is not busy meanwhile.
void expect_only_this_is_busy(const rt::Loop& loop, const rt::Loop& other) {
  const base::Duration other_before = other.stats().busy;
  const rt::LoopStats before = loop.stats();
  std::this_thread::sleep_for(std::chrono::milliseconds(1));
  const rt::LoopStats after = loop.stats();
  EXPECT_EQ(after.busy - before.busy, after.uptime - before.uptime);
  EXPECT_EQ(other.stats().busy, other_before);
}

rt::Task<> share_a_thread(const Runtime* runtime) {
  rt::Loop& first = runtime->loop(0);
  while (!event_loop(*runtime, 1).hand_over(0)) std::this_thread::yield();
  const pid_t own = ::gettid();
  const pid_t of_second = co_await rt::call(first, runtime->loop(1), thread_of_loop());
  const pid_t of_third = co_await rt::call(first, runtime->loop(2), thread_of_loop());
  EXPECT_EQ(of_second, own);
  EXPECT_NE(of_third, own);
  expect_only_this_is_busy(first, runtime->loop(1));
}

TEST(LoopThread, CountsBusyTimeForTheLoopThatWorks) {
  const auto runtime = make_unwatched(DiskBackend::kAuto);
  EXPECT_EQ(runtime->run(as_main(share_a_thread(runtime.get()))), 0);
}

bool are_joined(const Runtime& runtime) {
  return std::ranges::all_of(runtime.loops(), [&runtime](const rt::Loop* loop) {
    return event_loop(runtime, loop->index()).seat().thread() ==
           event_loop(runtime, 0).seat().thread();
  });
}

rt::Task<> hold_thread(std::atomic<std::size_t>* holders, const std::atomic<bool>* released) {
  holders->fetch_add(1);
  while (!released->load()) std::this_thread::sleep_for(std::chrono::milliseconds(1));
  co_return;
}

// Each other loop is in a job that ends only after the timers of loop 0 have seen all of them so.
rt::Task<> outlive_long_jobs(const Runtime* runtime) {
  rt::Loop& first = runtime->loop(0);
  std::atomic<std::size_t> holders = 0;
  std::atomic<bool> released = false;
  rt::Scope scope(first);
  for (rt::Loop* loop : runtime->loops().subspan(1)) {
    scope.spawn(rt::call(first, *loop, hold_thread(&holders, &released)));
  }
  while (holders.load() < runtime->loops().size() - 1) {
    co_await rt::sleep_for(first, std::chrono::milliseconds(1));
  }
  released.store(true);
  co_await scope.join();
}

TEST(LoopThread, LongJobsOfAllOtherLoopsDoNotStopTheFirst) {
  const auto runtime = make_runtime(8);
  EXPECT_EQ(runtime->run(as_main(outlive_long_jobs(runtime.get()))), 0);
}

rt::Task<> split_and_join(const Runtime* runtime) {
  co_await outlive_long_jobs(runtime);
  EXPECT_FALSE(are_joined(*runtime));
  while (!are_joined(*runtime)) {
    co_await rt::sleep_for(runtime->loop(0), std::chrono::milliseconds(10));
  }
}

TEST(LoopThread, LightLoopsComeBackToOneThread) {
  const auto runtime = make_runtime(3);
  EXPECT_EQ(runtime->run(as_main(split_and_join(runtime.get()))), 0);
}

}  // namespace
}  // namespace moldau::io::internal
