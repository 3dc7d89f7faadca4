// Listeners that are opened and closed while a node serves.
#include <optional>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "node/node_test.h"
#include "wire/describe_cluster_request.h"
#include "wire/describe_cluster_response.h"
#include "wire/incremental_alter_configs_request.h"
#include "wire/incremental_alter_configs_response.h"

namespace moldau::broker {
namespace {

constexpr std::uint16_t kClientPort = 9092;
constexpr std::uint16_t kGuestPort = 9094;

class ChangedListeners : public ServingNodeTest {
 protected:
  void TearDown() override {
    close(guest_);
    ServingNodeTest::TearDown();
  }
  void close(std::unique_ptr<client::Channel>& channel) {
    if (channel != nullptr) sim::run_task(world_, loop(), channel->close_and_join());
    channel.reset();
  }

  // Without a value the file counts again. Returns what the node says.
  std::string set_listeners(const std::optional<std::string>& listeners) {
    wire::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = 4;
    resource.resource_name = "1";
    const auto set = [&](std::string name, std::optional<std::string> value) {
      auto& config = resource.configs.emplace_back();
      config.name = std::move(name);
      config.config_operation = value ? 0 : 1;
      config.value = std::move(value);
    };
    set("listeners", listeners);
    set("listener.security.protocol.map",
        listeners ? std::optional("PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,GUESTS:PLAINTEXT")
                  : std::nullopt);
    auto client = connect(kClientPort);
    auto answer = run(client->call<wire::IncrementalAlterConfigsResponse>(std::move(request)));
    close(client);
    if (!answer) return answer.error().message;
    world_.run_for(100ms);
    return answer->responses.at(0).error_message.value_or("done");
  }
  bool can_connect(std::uint16_t port) {
    auto channel = run(client::Channel::connect(
        loop(), {.host = "server", .port = port},
        {.client_id = "test", .connect_timeout = 1s, .request_timeout = 1s}));
    if (!channel) return false;
    close(*channel);
    return true;
  }
  // Where the node says on this connection that it is reached; -1 when nowhere, -2 without answer.
  std::int32_t told_port(client::Channel& channel) {
    const auto answer =
        run(channel.call<wire::DescribeClusterResponse>(wire::DescribeClusterRequest{}));
    if (!answer) return -2;
    return answer->brokers.empty() ? -1 : answer->brokers.front().port;
  }

  std::unique_ptr<client::Channel> guest_;
  const std::string listeners_ = "PLAINTEXT://:9092,CONTROLLER://:9093";
};

TEST_F(ChangedListeners, OpenAndCloseAtOnceAndOutliveARestart) {
  EXPECT_FALSE(can_connect(kGuestPort));
  ASSERT_EQ(set_listeners(listeners_ + ",GUESTS://:9094"), "done");
  guest_ = connect(kGuestPort);
  ASSERT_NE(guest_, nullptr);
  EXPECT_EQ(told_port(*guest_), kGuestPort);

  close(guest_);
  close(channel_);
  sim::run_task(world_, loop(), broker_->stop());
  broker_.reset();
  serve();
  world_.run_for(100ms);
  guest_ = connect(kGuestPort);
  ASSERT_NE(guest_, nullptr);
  EXPECT_EQ(told_port(*guest_), kGuestPort);

  ASSERT_EQ(set_listeners(std::nullopt), "done");
  EXPECT_EQ(told_port(*guest_), -1);  // It may still ask for a moment.
  EXPECT_FALSE(can_connect(kGuestPort));
  world_.run_for(2s);
  EXPECT_EQ(told_port(*guest_), -2);
  EXPECT_TRUE(can_connect(kClientPort));
}

TEST_F(ChangedListeners, AListenerMayMoveToAnotherPort) {
  ASSERT_EQ(set_listeners(listeners_ + ",GUESTS://:9094"), "done");
  ASSERT_EQ(set_listeners(listeners_ + ",GUESTS://:9095"), "done");
  EXPECT_FALSE(can_connect(kGuestPort));
  EXPECT_TRUE(can_connect(9095));
}

TEST_F(ChangedListeners, WhatTheNodeCouldNotStartWithIsRefused) {
  EXPECT_NE(set_listeners(listeners_ + ",STRANGERS://:9094"), "done");
  EXPECT_NE(set_listeners("GUESTS://:9094,CONTROLLER://:9093"), "done");
  EXPECT_FALSE(can_connect(kGuestPort));
  EXPECT_TRUE(can_connect(kClientPort));
}

}  // namespace
}  // namespace moldau::broker
