// Calls whose broker refuses them at first, and then falls silent until their deadline.
#include "client/last_reason.h"

#include <gtest/gtest.h>

#include "client/key_lookup.h"
#include "client/producer.h"
#include "client/testing/client_world.h"
#include "rt/sleep.h"

namespace moldau::client {
namespace {

class LastReasonTest : public ::testing::Test {
 protected:
  void TearDown() override {
    world_.run(producer_.close());
    world_.run(cluster_.close());
  }

  template <class T>
  static ClientError error_of(const ClientResult<T>& result) {
    return result ? ClientError{.message = "the call succeeded"} : result.error();
  }
  rt::Task<> fall_silent() {
    co_await rt::sleep_for(world_.loop, std::chrono::milliseconds(500));
    world_.broker.silent = true;
  }
  template <class T>
  rt::Task<ClientError> error_after_silence(rt::Task<ClientResult<T>> call) {
    rt::Scope scope(world_.loop);
    scope.spawn(fall_silent());
    const auto result = co_await std::move(call);
    co_await scope.join();
    co_return error_of(result);
  }
  rt::Task<ClientResult<base::Offset>> write() {
    co_return co_await producer_.send_and_wait(topic_, record_);
  }
  static void expect_timeout_with(const ClientError& error, std::string_view words) {
    EXPECT_NE(error.kind, ClientErrorKind::kBroker);
    EXPECT_EQ(error.code, wire::ErrorCode::kNone);
    EXPECT_TRUE(error.message.contains("timeout") && error.message.contains(words))
        << error.message;
  }

  base::TopicName topic_{"t"};
  record::NewRecord record_{.value = base::as_bytes("v")};
  testing::ClientWorld world_{80};
  Cluster cluster_{world_.loop, world_.options()};
  Producer producer_{cluster_, {.delivery_timeout = std::chrono::seconds(2)}};
};

TEST_F(LastReasonTest, TheWaitForATopicTellsIt) {
  expect_timeout_with(world_.run(error_after_silence(cluster_.topic(topic_))),
                      "UNKNOWN_TOPIC_OR_PARTITION");
}

TEST_F(LastReasonTest, ALookupTellsIt) {
  world_.broker.add_topic("t", 1);
  const KeyQuery query{.topic = topic_, .keys = {base::SharedBytes::copy_of("k")}};
  expect_timeout_with(world_.run(error_after_silence(look_up(&cluster_, query))),
                      "NOT_LEADER_OR_FOLLOWER");
}

TEST_F(LastReasonTest, AWriteTellsItAndLeavesItsOutcomeOpen) {
  world_.broker.add_topic("t", 1).partitions[0].refuses = true;
  const ClientError error = world_.run(error_after_silence(write()));
  expect_timeout_with(error, "NOT_LEADER_OR_FOLLOWER");
  expect_timeout_with(error, "may have been stored");
}

TEST_F(LastReasonTest, AWriteThatExpiresBetweenAttemptsTellsIt) {
  world_.broker.add_topic("t", 1).partitions[0].refuses = true;
  expect_timeout_with(error_of(world_.run(write())), "NOT_LEADER_OR_FOLLOWER");
}

TEST_F(LastReasonTest, AProducerForgetsItAfterADelivery) {
  auto& partition = world_.broker.add_topic("t", 1).partitions[0];
  partition.refuses = true;
  EXPECT_FALSE(world_.run(write()));
  partition.refuses = false;
  EXPECT_TRUE(world_.run(write()));
  world_.broker.faults.lost_answer = 100;
  const ClientError error = error_of(world_.run(write()));
  EXPECT_EQ(partition.batches.size(), 2U);
  expect_timeout_with(error, "may have been stored");
  EXPECT_FALSE(error.message.contains("earlier")) << error.message;
}

}  // namespace
}  // namespace moldau::client
