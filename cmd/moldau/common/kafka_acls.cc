#include "cmd/moldau/common/kafka_acls.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "client/admin.h"
#include "wire/api_versions_request.h"
#include "wire/describe_acls_request.h"
#include "wire/describe_acls_response.h"
#include "wire/describe_groups_request.h"
#include "wire/describe_groups_response.h"
#include "wire/describe_transactions_request.h"
#include "wire/describe_transactions_response.h"
#include "wire/metadata_request.h"
#include "wire/metadata_response.h"
#include "wire/own_apis.h"

namespace moldau::cmd {
namespace {

using client::ClientResult;
using metadata::AclResource;
using wire::ErrorCode;
using Names = std::set<std::string>;

// A name that no ACL is meant for. It stands for all such names, also behind a prefix.
constexpr std::string_view kUnnamed = "7f3c9a-moldau-asks-what-acls-hide";

template <class Entries>
bool has_error(const Entries& entries, ErrorCode code) {
  return std::ranges::any_of(entries, [&](const auto& one) { return one.error_code == code; });
}

// A broker checks the right before it looks for the name or its coordinator.
rt::Task<ClientResult<bool>> refuses_any(client::Cluster* cluster, AclResource type, Names names) {
  const base::Instant deadline = cluster->default_deadline();
  if (type == AclResource::kTopic) {
    wire::MetadataRequest request{.allow_auto_topic_creation = false};
    request.topics.emplace();
    for (const auto& name : names) request.topics->push_back({.name = base::TopicName(name)});
    const auto response =
        CO_TRY(co_await cluster->call_any<wire::MetadataResponse>(std::move(request), deadline));
    co_return has_error(response.topics, ErrorCode::kTopicAuthorizationFailed);
  }
  if (type == AclResource::kGroup) {
    wire::DescribeGroupsRequest request;
    for (const auto& name : names) request.groups.emplace_back(name);
    const auto response = CO_TRY(
        co_await cluster->call_any<wire::DescribeGroupsResponse>(std::move(request), deadline));
    co_return has_error(response.groups, ErrorCode::kGroupAuthorizationFailed);
  }
  wire::DescribeTransactionsRequest request;
  for (const auto& name : names) request.transactional_ids.emplace_back(name);
  const auto response = CO_TRY(
      co_await cluster->call_any<wire::DescribeTransactionsResponse>(std::move(request), deadline));
  co_return has_error(response.transaction_states, ErrorCode::kTransactionalIdAuthorizationFailed);
}

// DescribeLogDirs names every topic, whatever the ACLs of topics say. Returns nullopt if a broker
// is down or does not describe all its directories, since only that one may have a topic.
rt::Task<std::optional<Names>> stored_topics(client::Cluster* cluster) {
  client::Admin admin(*cluster);
  const auto described = co_await admin.cluster();
  if (!described) co_return std::nullopt;
  Names names;
  for (const auto& broker : described->brokers) {
    if (broker.is_fenced) co_return std::nullopt;
    const auto directories = co_await admin.log_dirs(broker.broker_id);
    if (!directories || directories->empty()) co_return std::nullopt;
    for (const client::Admin::LogDir& directory : *directories) {
      if (directory.error_code != ErrorCode::kNone) co_return std::nullopt;
      for (const auto& topic : directory.topics) names.insert(topic.name.value());
    }
  }
  co_return names;
}

}  // namespace

rt::Task<bool> runs_kafka(client::Cluster* cluster, base::BrokerId broker) {
  constexpr std::int16_t kVersionWithSoftware = 3;
  wire::ApiVersionsRequest request;
  request.client_software_name = "moldau";
  request.client_software_version = MOLDAU_VERSION;
  const auto response = co_await cluster->call_broker<wire::ApiVersionsResponse>(
      broker, std::move(request), kVersionWithSoftware);
  co_return response&& std::ranges::none_of(
      response->api_keys, [](const auto& row) { return wire::is_own_api(row.api_key); });
}

rt::Task<bool> has_broker_of_kafka(client::Cluster* cluster) {
  const std::vector<client::BrokerInfo> brokers = cluster->brokers();
  for (const client::BrokerInfo& broker : brokers) {
    if (co_await runs_kafka(cluster, broker.id)) co_return true;
  }
  co_return false;
}

rt::Task<ClientResult<bool>> kafka_may_hide(client::Cluster* cluster, AclResource type) {
  wire::DescribeAclsRequest request{
      .resource_type_filter = std::to_underlying(type),
      .resource_name_filter = std::nullopt,
      .pattern_type_filter = std::to_underlying(metadata::AclPattern::kAny),
      .principal_filter = std::nullopt,
      .host_filter = std::nullopt,
      .operation = std::to_underlying(metadata::AclOperation::kAny),
      .permission_type = std::to_underlying(metadata::AclPermission::kAny)};
  const auto acls = CO_TRY(co_await cluster->call_any<wire::DescribeAclsResponse>(
      std::move(request), cluster->default_deadline()));
  if (acls.error_code == ErrorCode::kSecurityDisabled) co_return false;
  const bool describes_cluster = acls.error_code == ErrorCode::kNone;
  // ListGroups then lists all.
  if (describes_cluster && type == AclResource::kGroup) co_return false;
  // Each name has the same ACLs as one of these.
  Names names{std::string(kUnnamed)};
  for (const auto& resource : acls.resources) {
    const bool prefixed =
        resource.pattern_type == std::to_underlying(metadata::AclPattern::kPrefixed);
    if (!prefixed && resource.resource_name == metadata::kAclWildcard) continue;
    names.insert(resource.resource_name + std::string(prefixed ? kUnnamed : ""));
  }
  if (!CO_TRY(co_await refuses_any(cluster, type, std::move(names)))) co_return false;
  if (!describes_cluster || type != AclResource::kTopic) co_return true;
  std::optional<Names> stored = co_await stored_topics(cluster);
  if (!stored) co_return true;
  co_return co_await refuses_any(cluster, type, std::move(*stored));
}

}  // namespace moldau::cmd
