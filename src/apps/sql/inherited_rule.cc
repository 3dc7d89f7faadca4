// Asks for the residency rules of a query's topics, and compares them.
#include "sql/inherited_rule.h"

#include <optional>
#include <string>
#include <utility>

#include "base/result.h"
#include "client/settings_admin.h"
#include "wire/plan_fork_request.h"
#include "wire/plan_fork_response.h"

namespace moldau::sql {
namespace {

using client::ClientResult;

// By PlanFork, which tells a topic's settings to whoever may read it. With DescribeConfigs, a
// principal that lacks that right would pass the rule by.
rt::Task<ClientResult<config::Residency>> rule_of_input(client::Cluster* cluster,
                                                        base::TopicName topic) {
  wire::PlanForkRequest request;
  request.topic = topic;
  // A leader first: another broker may not have heard of a new topic yet.
  const client::TopicInfo info = CO_TRY(co_await cluster->topic(topic));
  const base::BrokerId leader =
      info.partitions.empty() ? base::kNoBroker : info.partitions[0].leader;
  auto response = co_await cluster->call_broker<wire::PlanForkResponse>(leader, request);
  if (!response) {
    response = co_await cluster->call_any<wire::PlanForkResponse>(std::move(request),
                                                                  cluster->default_deadline());
  }
  if (!response) {
    // Apache Kafka has no such rules.
    if (response.error().kind == client::ClientErrorKind::kUnsupported)
      co_return config::Residency();
    co_return std::unexpected(response.error());
  }
  for (const auto& setting : response->configs) {
    if (setting.name == config::kResidencyKey) co_return config::Residency(setting.value);
  }
  co_return config::Residency();
}

rt::Task<ClientResult<void>> check_output(client::Cluster* cluster, base::TopicName topic,
                                          config::Residency needed) {
  const std::string rule = std::string(config::kResidencyKey) + "=" + needed.list();
  client::SettingsAdmin admin(*cluster);
  auto settings = co_await admin.describe_one(client::ConfigResource::kTopic, topic.value());
  if (!settings) {
    if (settings.error().code == wire::ErrorCode::kTopicAuthorizationFailed) {
      settings.error().message = "the query reads records with the rule " + rule +
                                 ", and cannot see whether topic " + topic.value() +
                                 " keeps it; it needs DescribeConfigs on that topic";
    }
    co_return std::unexpected(std::move(settings).error());
  }
  config::Residency own;
  for (const auto& setting : settings->configs) {
    if (setting.name == config::kResidencyKey) own = config::Residency(setting.value.value_or(""));
  }
  if (needed.covers(own)) co_return {};
  co_return client::fail(
      wire::ErrorCode::kPolicyViolation,
      "the query reads records with the rule " + rule + ", and topic " + topic.value() +
          (own.restricts() ? " allows " + own.list() : " has no rule") +
          "; write to another topic, or run: moldau config set topic " + topic.value() + " " +
          std::string(config::kResidencyKey) + "=" + own.within(needed).value_or(needed).list());
}

}  // namespace

rt::Task<ClientResult<config::Residency>> strictest_rule(client::Cluster* cluster,
                                                         std::vector<base::TopicName> inputs) {
  config::Residency all;
  for (const base::TopicName& topic : inputs) {
    const config::Residency rule = CO_TRY(co_await rule_of_input(cluster, topic));
    std::optional<config::Residency> both = all.within(rule);
    if (!both) {
      co_return client::fail(
          wire::ErrorCode::kPolicyViolation,
          "the rule " + rule.rule_of(topic.view()) + " has no region in common with " + all.list() +
              ", which the query's other topics allow; no topic may hold its rows");
    }
    all = std::move(*both);
  }
  co_return all;
}

rt::Task<ClientResult<void>> check_inherited_rule(client::Cluster* cluster,
                                                  std::vector<base::TopicName> inputs,
                                                  std::vector<base::TopicName> outputs) {
  const config::Residency needed = CO_TRY(co_await strictest_rule(cluster, std::move(inputs)));
  if (!needed.restricts()) co_return {};
  for (const base::TopicName& topic : outputs)
    CO_TRY(co_await check_output(cluster, topic, needed));
  co_return {};
}

}  // namespace moldau::sql
