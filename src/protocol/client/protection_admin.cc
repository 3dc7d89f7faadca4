#include "client/protection_admin.h"

#include <chrono>
#include <set>
#include <utility>
#include <vector>

#include "base/result.h"
#include "client/admin.h"
#include "client/settings_admin.h"
#include "wire/describe_configs_request.h"

namespace moldau::client {
namespace {

constexpr auto kLeaderProbeInterval = std::chrono::milliseconds(20);

rt::Task<ClientResult<config::Protection>> protection_at(Cluster* cluster, base::BrokerId leader,
                                                         std::string topic) {
  wire::DescribeConfigsRequest request;
  request.resources.push_back(
      {.resource_type = std::to_underlying(ConfigResource::kTopic),
       .resource_name = std::move(topic),
       .configuration_keys = std::vector{
           std::string(config::kHoldsKey), std::string(config::kMinRetentionKey),
           std::string(config::kRetentionLockKey), std::string(config::kProtectionInForceKey)}});
  const auto said =
      CO_TRY(co_await cluster->call_broker<wire::DescribeConfigsResponse>(leader, request));
  const std::string broker = "broker " + std::to_string(leader.value());
  if (said.results.size() != 1) {
    co_return fail(wire::ErrorCode::kUnknownServerError, broker + " has not described the topic");
  }
  const auto& result = said.results.front();
  if (result.error_code == wire::ErrorCode::kNone) co_return protection_in(result);
  const std::string why = result.error_message.value_or("");
  co_return fail(result.error_code,
                 broker + ": " + (why.empty() ? std::string(wire::name(result.error_code)) : why));
}

}  // namespace

config::Protection protection_in(
    const wire::DescribeConfigsResponse::DescribeConfigsResult& settings) {
  config::Values values;
  for (const auto& setting : settings.configs) {
    if (setting.value) values[setting.name] = *setting.value;
  }
  return config::protection_of(values);
}

rt::Task<ClientResult<config::Protection>> protection_at_leaders(Cluster* cluster,
                                                                 std::string topic,
                                                                 ProtectionTest test) {
  const auto described = CO_TRY(co_await Admin(*cluster).describe_topics({base::TopicName(topic)}));
  const TopicInfo info = CO_TRY(described.front().info);
  std::set<base::BrokerId> leaders;
  for (const PartitionInfo& partition : info.partitions) {
    if (partition.leader != base::kNoBroker) leaders.insert(partition.leader);
  }
  config::Protection told;
  if (leaders.empty()) {
    told = protection_in(
        CO_TRY(co_await SettingsAdmin(*cluster).describe_one(ConfigResource::kTopic, topic)));
  }
  for (const base::BrokerId leader : leaders) {
    told = CO_TRY(co_await protection_at(cluster, leader, topic));
    if (!test(told)) break;
  }
  if (test(told)) co_return told;
  co_return fail(ClientErrorKind::kTimeout, "a broker has not read the change yet");
}

rt::Task<ClientResult<config::Protection>> await_protection(Cluster* cluster, std::string topic,
                                                            ProtectionTest test) {
  const base::Instant deadline = cluster->default_deadline();
  for (;;) {
    const auto told = co_await protection_at_leaders(cluster, topic, test);
    if (told) co_return told;
    if (told.error().code != wire::ErrorCode::kTopicAuthorizationFailed &&
        co_await cluster->pause(kLeaderProbeInterval, deadline)) {
      continue;
    }
    co_return fail(ClientErrorKind::kTimeout,
                   "the change of topic " + topic +
                       " is stored, but not every leader has confirmed it, so records may still "
                       "go: " +
                       told.error().message + ". See `moldau check`, and repeat the command");
  }
}

}  // namespace moldau::client
