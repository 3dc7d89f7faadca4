// Asks by DescribeAcls, to which Kafka responds SECURITY_DISABLED only without an authorizer.
#include "gateway/kafka_authorizers.h"

#include <chrono>
#include <string>
#include <utility>

#include "base/backoff.h"
#include "metadata/acl.h"
#include "rt/sleep.h"
#include "wire/describe_acls_request.h"
#include "wire/describe_acls_response.h"

namespace moldau::broker {
namespace {

// Kafka opens its port only after the metadata says that it is unfenced.
constexpr base::Duration kAskAgainFirst = std::chrono::milliseconds(100);
constexpr base::Duration kAskAgainMax = std::chrono::seconds(5);

wire::DescribeAclsRequest request_for_cluster_acls() {
  wire::DescribeAclsRequest request;
  request.resource_type_filter = std::to_underlying(metadata::AclResource::kCluster);
  request.resource_name_filter = std::string(metadata::kAclCluster);
  request.principal_filter = std::nullopt;
  request.host_filter = std::nullopt;
  request.operation = std::to_underlying(metadata::AclOperation::kAny);
  request.permission_type = std::to_underlying(metadata::AclPermission::kAny);
  return request;
}

}  // namespace

KafkaAuthorizers::Verdict KafkaAuthorizers::look_up(const Peer& broker) {
  const auto known = asked_.find(broker.id);
  if (known != asked_.end() && known->second.broker == broker) return known->second.verdict;
  if (!scope_.stop_requested()) {
    asked_[broker.id] = {.broker = broker};
    scope_.spawn(ask(broker));
  }
  return Verdict::kUnknown;
}

rt::Task<> KafkaAuthorizers::ask(Peer broker) {
  base::Backoff pauses(kAskAgainFirst, kAskAgainMax);
  while (brokers_->locate(broker.id) == broker) {
    const auto response =
        co_await brokers_->call<wire::DescribeAclsResponse>(broker.id, request_for_cluster_acls());
    if (response && brokers_->locate(broker.id) == broker) {
      // An authorizer may also refuse this node, or fail to list its rules.
      const bool none = response->error_code == wire::ErrorCode::kSecurityDisabled;
      asked_[broker.id] = {.broker = broker, .verdict = none ? Verdict::kNone : Verdict::kPresent};
      co_return;
    }
    if (!co_await rt::sleep_for(scope_.loop(), pauses.next(), scope_.token())) co_return;
  }
  // A fenced broker may return with the same registration, and is then asked anew.
  std::erase_if(asked_, [&](const auto& each) { return each.second.broker == broker; });
}

}  // namespace moldau::broker
