#include "io/internal/poller.h"

#include <sys/eventfd.h>

#include <gtest/gtest.h>

#include "io/internal/descriptor.h"

namespace moldau::io::internal {
namespace {

struct CountingWatch final : Watch {
  void on_ready(std::uint32_t /*events*/) override { ++events; }
  int events = 0;
};

class PollerOfLoop : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(first.open());
    ASSERT_TRUE(second.open());
    ASSERT_TRUE(poller.add(ready.get(), watch, EPOLLIN | EPOLLET));
  }

  Epoll first;
  Epoll second;
  Poller poller{1023, first};
  Descriptor ready{::eventfd(1, EFD_CLOEXEC)};
  CountingWatch watch;
};

TEST_F(PollerOfLoop, AnEventReachesNoLaterWatch) {
  const auto found = first.wait({});
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(Poller::loop_of(found[0]), 1023U);
  poller.remove(ready.get(), watch);
  ASSERT_TRUE(poller.add(ready.get(), watch, EPOLLIN));
  poller.dispatch(found);
  EXPECT_EQ(watch.events, 0);
  poller.dispatch(first.wait({}));
  EXPECT_EQ(watch.events, 1);
}

TEST_F(PollerOfLoop, AnEdgeThatTheLastThreadHasTakenComesAgain) {
  int events = 0;
  Epoll* from = &first;
  for (Epoll* to : {&second, &second, &first}) {
    const auto taken = from->wait({});
    ASSERT_TRUE(poller.move_to(*to));
    poller.dispatch(taken);
    EXPECT_EQ(watch.events, events);
    poller.dispatch(to->wait({}));
    EXPECT_EQ(watch.events, ++events);
    from = to;
  }
  EXPECT_TRUE(second.wait({}).empty());
}

TEST_F(PollerOfLoop, AWatchThatTheKernelRefusesIsTriedAgain) {
  Epoll late;
  ASSERT_FALSE(poller.move_to(late));
  poller.change(ready.get(), watch, EPOLLIN);
  ASSERT_FALSE(poller.register_missing());
  ASSERT_TRUE(late.open());
  ASSERT_TRUE(poller.register_missing());
  poller.dispatch(late.wait({}));
  poller.dispatch(late.wait({}));
  EXPECT_EQ(watch.events, 2);
}

}  // namespace
}  // namespace moldau::io::internal
