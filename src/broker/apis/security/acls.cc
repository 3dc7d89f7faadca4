// DescribeAcls, CreateAcls and DeleteAcls.
#include "apis/security/acls.h"

#include "apis/admin/controller.h"
#include "wire/describe_acls_request.h"
#include "wire/describe_acls_response.h"

namespace moldau::broker {
namespace {

wire::DescribeAclsResponse described_acls(const ApiContext& shard, const RequestContext& context,
                                          const metadata::AclFilter& filter) {
  wire::DescribeAclsResponse response;
  const auto refuse = [&](wire::ErrorCode error, std::optional<std::string> message) {
    response.error_code = error;
    response.error_message = std::move(message);
    return response;
  };
  if (!shard.authorizer().authorize(context, Operation::kDescribe, ResourceType::kCluster,
                                    kClusterResource)) {
    return refuse(wire::ErrorCode::kClusterAuthorizationFailed, std::nullopt);
  }
  if (!shard.broker().config().access.acls) {
    return refuse(wire::ErrorCode::kSecurityDisabled, "No Authorizer is configured on the broker");
  }
  const ImagePtr image = shard.image();
  const metadata::AclTarget* last = nullptr;
  image->acl_set().for_each(filter, [&](const auto& target, const auto& entry, const auto&) {
    if (std::exchange(last, &target) != &target) {
      auto& resource = response.resources.emplace_back();
      resource.resource_type = static_cast<std::int8_t>(target.type);
      resource.resource_name = target.name;
      resource.pattern_type = static_cast<std::int8_t>(target.pattern);
    }
    auto& acl = response.resources.back().acls.emplace_back();
    acl.principal = entry.principal;
    acl.host = entry.host;
    acl.operation = static_cast<std::int8_t>(entry.operation);
    acl.permission_type = static_cast<std::int8_t>(entry.permission);
  });
  return response;
}

auto& acl_results(wire::CreateAclsResponse& response) { return response.results; }
auto& acl_results(wire::DeleteAclsResponse& response) { return response.filter_results; }

}  // namespace

rt::Task<Answer> serve_describe_acls(ApiContext* shard, Request request) {
  wire::DescribeAclsRequest message;
  if (auto refused = read_body(*shard, request, message)) co_return std::move(*refused);
  base::Milliseconds32 throttle(0);
  if (has_quotas(*shard)) throttle = co_await pause_after_request(*shard, request.context);
  auto response = described_acls(*shard, request.context, metadata::acl_filter_of(message));
  co_return throttled_answer(*shard, request.context, response, throttle);
}

template <class Message>
rt::Task<Answer> serve_acl_change(ApiContext* shard, Request request) {
  Message message;
  if (auto refused = read_body(*shard, request, message)) co_return std::move(*refused);
  ResponseOf<Message> response;
  if (!shard->authorizer().authorize(request.context, Operation::kAlter, ResourceType::kCluster,
                                     kClusterResource)) {
    response = refuse_all(message, wire::ErrorCode::kClusterAuthorizationFailed);
  } else if (!shard->broker().config().access.acls) {
    response = refuse_all(message, wire::ErrorCode::kSecurityDisabled);
    for (auto& result : acl_results(response))
      result.error_message = "No Authorizer is configured.";
  } else {
    response = co_await rt::call(
        shard->loop(), shard->broker().loop0(),
        decide<Message>(
            shard->broker(), request.context, std::move(message),
            needs_on_cluster<Message>(shard->broker(), request.context, Operation::kAlter)));
  }
  Answer answered = answer(*shard, request.context, response);
  answered.not_controller = says_not_controller(response);
  co_return answered;
}

template rt::Task<Answer> serve_acl_change<wire::CreateAclsRequest>(ApiContext*, Request);
template rt::Task<Answer> serve_acl_change<wire::DeleteAclsRequest>(ApiContext*, Request);

}  // namespace moldau::broker
