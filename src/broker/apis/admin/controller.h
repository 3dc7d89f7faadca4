// How a handler of the controller listener reaches raft and the controller, which live on loop 0.
#pragma once

#include "apis/admin/admin_checks.h"
#include "apis/api.h"
#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/serve.h"
#include "controller_server/controller_answers.h"
#include "rt/call.h"
#include "server/request_context.h"

namespace moldau::broker {

[[nodiscard]] RaftRequestInfo raft_info(const RequestContext& context);

// Serves a request of the controller core that needs a right on the cluster (others: admin_checks).
template <class Request, Operation kOperation>
rt::Task<ResponseOf<Request>> handle_by_controller(ApiContext& shard, RequestContext context,
                                                   Request request) {
  if (!shard.authorizer().authorize(context, kOperation, ResourceType::kCluster,
                                    kClusterResource)) {
    co_return refuse_all(request, wire::ErrorCode::kClusterAuthorizationFailed);
  }
  co_return co_await rt::call(
      shard.loop(), shard.broker().loop0(),
      decide<Request>(shard.broker(), context, std::move(request),
                      needs_on_cluster<Request>(shard.broker(), context, kOperation)));
}

// The same, and the log tells what was moved.
rt::Task<wire::AlterPartitionReassignmentsResponse> handle_alter_reassignments(
    ApiContext& shard, RequestContext context, wire::AlterPartitionReassignmentsRequest request);

// Repeats the response's error for each partition, in the versions that name topics: the oldest
// ones have no other place for it.
void refuse_partitions(const wire::FetchRequest& request, std::int16_t version,
                       wire::FetchResponse& response);

// Serves a request of the raft driver.
template <class Request, class Response,
          rt::Task<Response> (RaftDriver::*kMethod)(Request, RaftRequestInfo),
          Operation kOperation = Operation::kClusterAction>
rt::Task<Response> handle_by_raft(ApiContext& shard, RequestContext context, Request request) {
  if (!shard.authorizer().authorize(context, kOperation, ResourceType::kCluster,
                                    kClusterResource)) {
    Response refused;
    refused.error_code = wire::ErrorCode::kClusterAuthorizationFailed;
    if constexpr (std::is_same_v<Request, wire::FetchRequest>) {
      refuse_partitions(request, context.api_version, refused);
    }
    co_return refused;
  }
  co_return co_await rt::call(
      shard.loop(), shard.broker().loop0(),
      (shard.broker().raft().*kMethod)(std::move(request), raft_info(context)));
}

template <auto kHandle>
class ControllerCall final : public TypedCall<kHandle> {
 public:
  [[nodiscard]] bool obeys_quotas() const override { return false; }
  Answer respond(ApiContext& shard, const RequestContext& context, base::Milliseconds32) override {
    Answer answered = answer(shard, context, this->response());
    answered.not_controller = says_not_controller(this->response());
    return answered;
  }
};

// serve(), for what may come in an Envelope: the answer is marked when it says that this node is
// not the active controller.
template <auto kHandle>
constexpr Serve serve_forwarded() {
  return {&serve_by<ControllerCall<kHandle>>, nullptr};
}

}  // namespace moldau::broker
