// The log's lines about slow requests: what they say, and that a bad day does not fill the log.
#include "server/slow_requests.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "sim_runtime/node.h"
#include "sim_runtime/simulation.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

class SlowRequestsTest : public ::testing::Test {
 protected:
  void report(int times) {
    const base::Instant arrived{1s};
    const ServedRequest request{.api_key = wire::ApiKey::kProduce,
                                .api_version = 9,
                                .correlation_id = base::CorrelationId(7),
                                .client_id = "billing",
                                .arrived = arrived,
                                .began = arrived + 10ms,
                                .ready = arrived + 1510ms,
                                .committing = 1460ms};
    for (int i = 0; i < times; ++i) {
      slow_.report(request, request.phases(arrived + 1515ms, arrived + 1517ms),
                   {.host = "10.0.0.7", .port = 5123});
    }
  }

  std::vector<std::string> lines_;
  sim::Simulation world_{
      {.seed = 1, .on_log = [this](std::string_view line) { lines_.emplace_back(line); }}};
  SlowRequests slow_{world_.add_node({}).loop(0)};
};

TEST_F(SlowRequestsTest, SaysWhereTheTimeWent) {
  report(1);
  ASSERT_EQ(lines_.size(), 1U);
  EXPECT_TRUE(lines_[0].ends_with(
      "request: slow Produce (version 9) of client \"billing\" at 10.0.0.7:5123, correlation id 7: "
      "1517 ms, of these 10 in the queue, 40 in the handler, 1460 until on disk, 5 behind earlier "
      "answers, 2 sending"))
      << lines_[0];
}

TEST_F(SlowRequestsTest, ABadDayGivesAReadableLog) {
  report(100);
  EXPECT_EQ(lines_.size(), kSlowLinesMax);
  world_.run_for(kSlowLinesPeriod);
  report(1);
  ASSERT_EQ(lines_.size(), kSlowLinesMax + 2);
  EXPECT_TRUE(lines_[kSlowLinesMax].ends_with("95 more requests were slow in the 10 s before"))
      << lines_[kSlowLinesMax];
}

}  // namespace
}  // namespace moldau::broker
