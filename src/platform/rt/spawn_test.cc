// Scope::spawn with a function and its arguments.
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "rt/scope.h"
#include "rt/testing/queue_loop.h"

namespace moldau::rt {
namespace {

constexpr auto kTakesAnything = [](auto) -> Task<> { co_return; };
template <class Argument>
constexpr bool kSpawnsWith =
    requires(Scope scope) { scope.spawn(kTakesAnything, std::declval<Argument>()); };

static_assert(kSpawnsWith<std::string> && kSpawnsWith<std::unique_ptr<int>>);
static_assert(kSpawnsWith<std::vector<int>> && kSpawnsWith<StopToken>);
static_assert(!kSpawnsWith<std::string_view> && !kSpawnsWith<std::span<int>>);
static_assert(!kSpawnsWith<int*> && !kSpawnsWith<std::reference_wrapper<int>>);
static_assert(!kSpawnsWith<std::vector<int>::iterator>);
static_assert(!kSpawnsWith<std::optional<std::string_view>> && !kSpawnsWith<std::vector<int*>>);
static_assert(!PlainFunction<std::function<void()>>);

Task<> copy_text(std::string_view text, std::shared_ptr<std::string> into) {
  *into = text;
  co_return;
}

TEST(Spawn, AViewParameterSeesTheCopy) {
  QueueLoop loop;
  Scope scope(loop);
  const auto seen = std::make_shared<std::string>();
  std::string text = "before";
  scope.spawn(copy_text, text, seen);
  text = "after!";
  loop.run();
  EXPECT_EQ(*seen, "before");
  EXPECT_EQ(seen.use_count(), 1);
}

TEST(Spawn, MovesArgumentsToAMethod) {
  struct Sum {
    Task<> increase(std::unique_ptr<int> by) {
      total += *by;
      co_return;
    }
    int total = 1;
  } sum;
  QueueLoop loop;
  Scope scope(loop);
  scope.spawn(&Sum::increase, &sum, std::make_unique<int>(2));
  loop.run();
  EXPECT_EQ(sum.total, 3);
}

TEST(Spawn, ATaskThatNeverStartsReleasesItsArguments) {
  QueueLoop loop;
  const auto held = std::make_shared<int>();
  {
    Scope scope(loop);
    scope.spawn(kTakesAnything, held);
    EXPECT_EQ(held.use_count(), 2);
  }
  EXPECT_EQ(held.use_count(), 1);
}

}  // namespace
}  // namespace moldau::rt
