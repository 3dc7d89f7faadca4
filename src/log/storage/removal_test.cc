#include "storage/removal.h"

#include <array>
#include <string>
#include <utility>

#include <gtest/gtest.h>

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

}  // namespace
}  // namespace moldau::storage
