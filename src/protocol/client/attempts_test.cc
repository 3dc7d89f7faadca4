// The pauses, the deadline and the final error of a retry loop, in simulated time.
#include "client/attempts.h"

#include <algorithm>
#include <vector>

#include <gtest/gtest.h>

#include "client/testing/client_world.h"

namespace moldau::client {
namespace {

using namespace std::chrono_literals;

class AttemptsTest : public ::testing::Test {
 protected:
  using Outcome = ClientResult<int>;

  void TearDown() override { world_.run(cluster_.close()); }

  // The last outcome repeats.
  rt::Task<Outcome> retry(Attempts* attempts, std::vector<Outcome> outcomes) {
    for (std::size_t i = 0;; ++i) {
      times_.push_back(world_.loop.now());
      Outcome outcome = outcomes[std::min(i, outcomes.size() - 1)];
      if (!co_await attempts->again(&outcome)) co_return outcome;
    }
  }

  const Outcome moved_ = fail(wire::ErrorCode::kNotLeaderOrFollower, "the leader has moved");
  const Outcome silent_ = fail(ClientErrorKind::kTimeout, "timeout");
  testing::ClientWorld world_{81};
  Cluster cluster_{world_.loop, world_.options()};
  std::vector<base::Instant> times_;  // of the attempts
};

TEST_F(AttemptsTest, RetriesWithGrowingPausesUntilASuccess) {
  Attempts attempts(cluster_);
  EXPECT_EQ(world_.run(retry(&attempts, {moved_, silent_, moved_, 7})).value_or(0), 7);
  ASSERT_EQ(times_.size(), 4U);
  EXPECT_GE(times_[1] - times_[0], 40ms);
  EXPECT_GE(times_[2] - times_[1], 80ms);
  EXPECT_GE(times_[3] - times_[2], 160ms);
}

TEST_F(AttemptsTest, DoesNotRetryAnErrorThatLasts) {
  Attempts attempts(cluster_);
  const Outcome denied = fail(wire::ErrorCode::kTopicAuthorizationFailed, "denied");
  const Outcome outcome = world_.run(retry(&attempts, {moved_, denied, 7}));
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().message, "denied");
  EXPECT_EQ(times_.size(), 2U);
}

TEST_F(AttemptsTest, EndsAtTheDeadlineAndNamesTheBrokersLastErrorOnce) {
  Attempts attempts(cluster_, world_.loop.now() + 5s);
  const Outcome outcome = world_.run(retry(&attempts, {moved_, silent_}));
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().kind, ClientErrorKind::kTimeout);
  EXPECT_EQ(outcome.error().message, "timeout; an earlier response said: the leader has moved");
  // The longest pause is a second, and a fifth more by jitter.
  EXPECT_GE(times_.back() + 1200ms, attempts.deadline());
  EXPECT_LT(times_[times_.size() - 2], attempts.deadline());
}

TEST_F(AttemptsTest, APauseKeepsAnEarlierLimit) {
  Attempts attempts(cluster_);
  EXPECT_FALSE(world_.run(attempts.pause(world_.loop.now() + 10ms)));
  EXPECT_TRUE(world_.run(attempts.pause(world_.loop.now() + 1s)));
}

TEST_F(AttemptsTest, ProgressRenewsTheDeadlineAndResetsTheBackoff) {
  Attempts attempts(cluster_, world_.loop.now() + 5s);
  EXPECT_FALSE(world_.run(retry(&attempts, {silent_})));
  attempts.renew_deadline();
  attempts.reset_backoff();
  EXPECT_EQ(attempts.deadline(), cluster_.default_deadline());
  EXPECT_TRUE(world_.run(attempts.pause(world_.loop.now() + 100ms)));
}

TEST_F(AttemptsTest, AClosedClientDoesNotRetry) {
  Cluster closed(world_.loop, world_.options());
  world_.run(closed.close());
  Attempts attempts(closed);
  EXPECT_FALSE(world_.run(retry(&attempts, {silent_, 7})));
  EXPECT_EQ(times_.size(), 1U);
}

}  // namespace
}  // namespace moldau::client
