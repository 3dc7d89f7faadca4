// What becomes of open connections when the password of their user changes.
#include "client/channel.h"
#include "client/login.h"
#include "node/api_tests/node_test.h"
#include "wire/api_versions_request.h"

namespace moldau::broker::testing {
namespace {

constexpr const char* kUsersKey = "listener.name.users.plain.sasl.jaas.config";

std::string users_with(const std::string& password_of_ann) {
  return "org.apache.kafka.common.security.plain.PlainLoginModule required user_bob=\"old\" "
         "user_ann=\"" +
         password_of_ann + "\";";
}

client::Channel::Connected log_in_as(TestNode& node, const std::string& user) {
  security::SaslLogin login;
  login.mechanism = "PLAIN";
  login.user = user;
  login.password = std::string("old");
  client::ChannelOptions options;
  options.security.sasl = std::make_shared<client::Login>(std::move(login), user);
  return node.run(client::Channel::connect(node.node->loop(0), {.host = "server", .port = 9094},
                                           std::move(options)));
}

// Guards: access
TEST(ChangedPassword, EndsItsConnectionsWithinTenMinutesAndNoOthers) {
  TestNode node(1, {{"listeners", "PLAINTEXT://:9092,CONTROLLER://:9093,USERS://:9094"},
                    {"advertised.listeners",
                     "PLAINTEXT://server:9092,CONTROLLER://server:9093,USERS://server:9094"},
                    {"listener.security.protocol.map",
                     "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT"},
                    {"sasl.enabled.mechanisms", "PLAIN"},
                    {kUsersKey, users_with("old")}});
  node.world.run_for(10s);
  const auto ann = log_in_as(node, "ann");
  const auto bob = log_in_as(node, "bob");
  ASSERT_TRUE(ann.has_value() && bob.has_value());
  const auto is_served = [&node](client::Channel& channel) {
    return node
        .run(channel.call<wire::ApiVersionsResponse>(wire::ApiVersionsRequest{
            .client_software_name = "test", .client_software_version = "1"}))
        .has_value();
  };
  node.alter(static_cast<std::int8_t>(metadata::ResourceType::kBroker),
             std::to_string(node.broker->node_id().value()), kUsersKey, users_with("new"));
  node.world.run_for(9min);
  EXPECT_TRUE(is_served(**ann));
  EXPECT_TRUE(is_served(**bob));
  node.world.run_for(1min);
  EXPECT_FALSE(is_served(**ann));
  EXPECT_TRUE(is_served(**bob));
  node.run((*ann)->close_and_join());
  node.run((*bob)->close_and_join());
}

}  // namespace
}  // namespace moldau::broker::testing
