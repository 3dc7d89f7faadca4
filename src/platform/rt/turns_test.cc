#include "rt/turns.h"

#include <string>

#include <gtest/gtest.h>

#include "rt/scope.h"
#include "rt/testing/queue_loop.h"

namespace moldau::rt {
namespace {

Task<> note_in_turn(Turns* turns, Event* open, std::string* order, char name) {
  const auto turn = co_await turns->take();
  co_await open->wait();
  *order += name;
}

TEST(Turns, ALaterPrincipalWaitsForOneTaskOfAnother) {
  QueueLoop loop;
  Turns turns(loop);
  Event open(loop);
  Bill first(base::PoolOwner{1});
  Bill second(base::PoolOwner{2});
  std::string order;
  Scope scope(loop);
  for (const char name : std::string("abcdXY")) {
    scope.spawn(
        note_in_turn(&turns, &open, &order, name).billed_to(name >= 'a' ? &first : &second));
  }
  loop.run();
  open.set();
  loop.run();
  EXPECT_EQ(order, "aXbYcd");
}

}  // namespace
}  // namespace moldau::rt
