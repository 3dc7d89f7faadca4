// Calls over a slow way: they time out when nothing moves, and only then.
#include <gtest/gtest.h>

#include "client/channel.h"
#include "client/testing/client_world.h"
#include "rt/sleep.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"
#include "wire/metadata_request.h"

namespace moldau::client {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration kWayStep = 100ms;

// One connection to the fake broker, through a relay that passes a piece on in each step.
class SlowWay : public ::testing::Test {
 protected:
  struct Direction {
    std::size_t piece = 1 << 20;
    std::size_t left = SIZE_MAX;  // after so many bytes it stalls
  };

  ~SlowWay() override {
    if (channel_ != nullptr) world_.run(channel_->close_and_join());
    if (near_ != nullptr) near_->close();
    if (far_ != nullptr) far_->close();
    world_.run(scope_.stop_and_join());
  }

  rt::Task<> open(bool strict_deadlines = false) {
    const rt::Endpoint relay{.host = world_.client_node.address(), .port = 9999};
    scope_.spawn(accept(std::move(*co_await world_.loop.net().listen(relay))));
    ChannelOptions options = world_.options().channel;
    options.strict_deadlines = strict_deadlines;
    channel_ = std::move(*co_await Channel::connect(world_.loop, relay, std::move(options)));
  }

  // Request and response have 200 bytes and more for each topic.
  ClientResult<wire::MetadataResponse> ask(std::size_t topics, base::Duration patience = 1h) {
    wire::MetadataRequest request;
    request.allow_auto_topic_creation = false;
    for (std::size_t i = 0; i < topics; ++i) {
      request.topics->push_back(
          {.name = base::TopicName(std::string(200, 't') + std::to_string(i))});
    }
    const base::Instant began = world_.loop.now();
    auto response = world_.run(channel_->call<wire::MetadataResponse>(
        std::move(request), wire::MetadataRequest::kStableVersion, began + patience));
    took_ = world_.loop.now() - began;
    return response;
  }

  testing::ClientWorld world_{7};
  Direction up_;
  Direction down_;
  std::unique_ptr<Channel> channel_;
  base::Duration took_{0};

 private:
  rt::Task<> accept(std::unique_ptr<rt::Listener> listener) {
    near_ = std::move(*co_await listener->accept(scope_.token()));
    far_ = std::move(*co_await world_.loop.net().connect(world_.options().bootstrap[0], 1s, {}));
    scope_.spawn(pass(near_.get(), far_.get(), &up_));
    scope_.spawn(pass(far_.get(), near_.get(), &down_));
  }

  rt::Task<> pass(rt::Connection* from, rt::Connection* to, Direction* direction) {
    while (co_await from->receive({}) && direction->left > 0) {
      if (!co_await rt::sleep_for(world_.loop, kWayStep, scope_.token())) break;
      std::vector<std::byte> piece(std::min(direction->piece, direction->left));
      const auto count = co_await from->receive(piece);
      if (!count || !co_await to->send(base::Bytes(piece).first(*count))) break;
      direction->left -= *count;
    }
  }

  rt::ConnectionPtr near_;
  rt::ConnectionPtr far_;
  rt::Scope scope_{world_.loop};
};

TEST_F(SlowWay, AResponseThatKeepsArrivingOutlastsTimeoutAndDeadline) {
  world_.run(open());
  down_.piece = 100;
  const auto response = ask(50, 1s);
  ASSERT_TRUE(response) << response.error().message;
  EXPECT_EQ(response->topics.size(), 50U);
  EXPECT_GT(took_, 10s);
}

TEST_F(SlowWay, AResponseThatStallsTimesOut) {
  world_.run(open());
  down_ = {.piece = 100, .left = 5'000};
  const auto response = ask(50, 1s);
  ASSERT_FALSE(response);
  EXPECT_EQ(response.error().kind, ClientErrorKind::kTimeout);
  EXPECT_GT(took_, 7s);
  EXPECT_LT(took_, 9s);
}

TEST_F(SlowWay, ADeadlineEndsACallWhoseResponseHasNotBegun) {
  world_.run(open());
  down_.left = 0;
  EXPECT_FALSE(ask(1, 700ms));
  EXPECT_GE(took_, 700ms);
  EXPECT_LT(took_, 800ms);
}

TEST_F(SlowWay, AStrictDeadlineEndsAResponseThatIsArriving) {
  world_.run(open(true));
  down_.piece = 100;
  EXPECT_FALSE(ask(50, 1s));
  EXPECT_GE(took_, 1s);
  EXPECT_LT(took_, 1100ms);
}

TEST_F(SlowWay, ARequestThatKeepsLeavingOutlastsTheTimeout) {
  world_.run(open());
  up_.piece = 64 << 10;
  const auto response = ask(15'000);
  ASSERT_TRUE(response) << response.error().message;
  EXPECT_GT(took_, 4s);
}

TEST_F(SlowWay, AFarBrokerIsAskedForMore) {
  world_.run(open());
  EXPECT_EQ(channel_->fetch_bytes(1 << 20), 1 << 20);
  ASSERT_TRUE(world_.run(channel_->call<wire::FetchResponse>(wire::FetchRequest())));
  EXPECT_EQ(channel_->fetch_bytes(1 << 20), 16 << 20);
}

}  // namespace
}  // namespace moldau::client
