// The guards that act when a token stops.
#include "rt/stop.h"

#include <gtest/gtest.h>

namespace moldau::rt {
namespace {

TEST(OnStop, ActsOnceAndOnlyWhileItLives) {
  StopSource source;
  const StopToken token(source);
  int calls = 0;
  const auto count = [&calls] { ++calls; };
  {
    const OnStop gone(token, count);
  }
  const OnStop never(StopToken{}, count);
  const OnStop living(token, count);
  EXPECT_EQ(calls, 0);
  source.request_stop();
  source.request_stop();
  EXPECT_EQ(calls, 1);
}

TEST(CloseOnStop, ClosesAtOnceAfterAStop) {
  struct {
    void close() { closed = true; }
    bool closed = false;
  } target;
  StopSource source;
  source.request_stop();
  const CloseOnStop guard(target, StopToken{source});
  EXPECT_TRUE(target.closed);
}

}  // namespace
}  // namespace moldau::rt
