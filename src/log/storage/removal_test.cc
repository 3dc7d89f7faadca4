#include "storage/removal.h"

#include <array>
#include <chrono>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "rt/scope.h"
#include "rt/sleep.h"
#include "storage/internal/world_test.h"

namespace moldau::storage {
namespace {

constexpr base::Milliseconds64 kSparedDay{86'400'000};
constexpr RemovalFacts kUnderHold{.is_protected = true,
                                  .protected_age = base::Milliseconds64::max()};

TEST(MayRemove, EachRemoverAgainstEachFact) {
  const std::array<RemovalFacts, 7> columns{{
      {},
      {.is_protected = true},  // a minimum of 0
      {.is_protected = true, .protected_age = kSparedDay},
      {.is_protected = true, .protected_age = 2 * kSparedDay},
      kUnderHold,
      {.awaits_settings = true},
      {.is_protected = true, .protected_age = 2 * kSparedDay, .awaits_settings = true},
  }};
  // '.' passes, 'P' is barred by protection, and 'S' awaits settings.
  const std::array<std::pair<Remover, std::string>, 7> rows{{
      {Remover::kRetention, "...PPSP"},
      {Remover::kCompaction, "...PPSP"},
      {Remover::kTrim, ".PPPPSP"},
      {Remover::kMissedTrim, ".PPPP.P"},
      {Remover::kOwnTopic, ".PPPP.P"},
      {Remover::kFollower, "......."},
      {Remover::kOffload, "......."},
  }};
  for (const auto& [who, expected] : rows) {
    std::string found;
    for (const RemovalFacts& facts : columns) {
      const auto verdict = may_remove({.who = who, .spared_age = kSparedDay}, facts);
      if (verdict) found += '.';
      if (!verdict) found += verdict.error() == Bar::kProtected ? 'P' : 'S';
    }
    EXPECT_EQ(found, expected) << "remover " << static_cast<int>(who);
  }
}

TEST(MayRemove, NoAgeIsOldEnoughUnderAHold) {
  EXPECT_FALSE(may_remove({.who = Remover::kRetention, .spared_age = base::Milliseconds64::max()},
                          kUnderHold));
}

TEST(RemovalGate, AProtectionWaitsOnlyForThePassesThatItWouldHaveBarred) {
  RemovalGate gate;
  const RemovalFacts minimum{.is_protected = true, .protected_age = kSparedDay};
  auto early = gate.enter({.who = Remover::kRetention}, {});
  const auto offload = gate.enter({.who = Remover::kOffload}, {});
  auto late = gate.enter({.who = Remover::kRetention, .spared_age = kSparedDay}, minimum);
  ASSERT_TRUE(early && offload && late);
  EXPECT_FALSE(gate.enter({.who = Remover::kTrim}, minimum));
  EXPECT_FALSE(gate.has_passed_protected({.awaits_settings = true}));
  EXPECT_TRUE(gate.has_passed_protected(minimum));
  early->reset();
  EXPECT_FALSE(gate.has_passed_protected(minimum));
  EXPECT_TRUE(gate.has_passed_protected(kUnderHold));
  late->reset();
  EXPECT_FALSE(gate.has_passed_protected(kUnderHold));
}

// Places a hold so long after a trim has begun. Yields the log start at which the hold is in force.
rt::Task<base::Offset> hold_during_trim(rt::Loop* loop, Log* log, base::Duration after,
                                        int* waits) {
  struct Trim {
    static rt::Task<> of(Log* trimmed) {
      std::ignore = co_await trimmed->delete_records_to(base::Offset(50));
    }
  };
  rt::Scope scope(*loop);
  scope.spawn(Trim::of(log));
  co_await rt::sleep_for(*loop, after);
  LogOptions options = log->options();
  options.is_protected = true;
  options.protected_age = base::Milliseconds64::max();
  log->set_options(options);
  if (log->removes_protected()) ++*waits;
  while (log->removes_protected()) co_await rt::sleep_for(*loop, std::chrono::microseconds(10));
  const base::Offset start = log->log_start_offset();
  co_await scope.join();
  co_return start;
}

TEST(RemovalGate, NoTrimMovesTheStartOnceAHoldIsInForce) {
  int waits = 0;
  for (base::Duration after = std::chrono::microseconds(1); after < std::chrono::seconds(1);
       after *= 4) {
    testing::World world(1);
    world.start();
    Log* log = world.open("t", 0, {.segment_bytes = 2'000});
    testing::fill(world, *log, 50);
    log->set_high_watermark(base::Offset(50));
    const base::Offset start =
        world.run(0, hold_during_trim(&world.node->loop(0), log, after, &waits));
    EXPECT_EQ(log->log_start_offset(), start);
    const auto again = world.run(0, log->delete_records_to(base::Offset(50)));
    ASSERT_FALSE(again.has_value());
    EXPECT_EQ(again.error().code, ErrorCode::kPolicyViolation);
  }
  EXPECT_GT(waits, 0);
}

}  // namespace
}  // namespace moldau::storage
