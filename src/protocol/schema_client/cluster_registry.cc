#include "schema_client/cluster_registry.h"

#include <utility>

#include "base/result.h"
#include "wire/change_schemas_request.h"
#include "wire/change_schemas_response.h"
#include "wire/read_schemas_request.h"
#include "wire/read_schemas_response.h"

namespace moldau::schema_client {
namespace {

Error error_of(client::ClientError error) {
  using Kind = client::ClientErrorKind;
  if (error.kind == Kind::kUnsupported) {
    return {.kind = ErrorKind::kOff,
            .message =
                "the broker serves no schema registry: set moldau.registry.listener on "
                "every broker, or name another registry with --registry URL"};
  }
  ErrorKind kind = ErrorKind::kAway;
  if (error.kind == Kind::kStopped) kind = ErrorKind::kStopped;
  if (error.kind == Kind::kAuthentication || error.kind == Kind::kUsage) kind = ErrorKind::kRefused;
  return {.kind = kind, .message = std::move(error.message)};
}

// Only the search for a broker is tried again.
template <class Request, class WireResponse>
rt::Task<client::ClientResult<WireResponse>> send_once(client::Cluster* cluster, Request request,
                                                       base::Instant deadline) {
  CO_TRY(co_await cluster->refresh(std::nullopt, deadline));
  const std::shared_ptr<client::Channel> channel = CO_TRY(co_await cluster->any_channel());
  auto response =
      co_await channel->call<WireResponse>(std::move(request), Request::kStableVersion, deadline);
  if (!response && client::Cluster::worth_retrying(response.error())) {
    response.error().message += "; the deletion may have happened all the same";
  }
  co_return response;
}

template <class Request, class WireResponse>
rt::Task<Result<Response>> send_call(client::Cluster* cluster, const Call* call,
                                     base::Instant deadline) {
  Request request;
  request.method = call->method;
  request.target = call->target;
  request.body = base::SharedBytes::copy_of(call->body);
  client::ClientResult<WireResponse> response;
  if (may_repeat(*call)) {
    response = co_await cluster->call_any<WireResponse>(std::move(request), deadline);
  } else {
    response = co_await send_once<Request, WireResponse>(cluster, std::move(request), deadline);
  }
  if (!response) co_return std::unexpected(error_of(std::move(response).error()));
  co_return Response{.status = response->status, .body = std::string(response->body.text())};
}

}  // namespace

rt::Task<Result<void>> ClusterRegistry::check_ids_of(std::string topic) {
  Call call{.target = "/moldau/foreign-ids/" + escaped(topic + "-value")};
  if (co_await body_of(std::move(call)) != "true") co_return {};
  co_return fail(
      ErrorKind::kRefused,
      "topic " + topic +
          " may have records of a cluster with which no link shares _schemas, so they may be "
          "decoded by the wrong schema; the commands take its registry as --registry URL");
}

rt::Task<Result<Response>> ClusterRegistry::call_once(const Call* call, base::Instant deadline) {
  if (changes(*call)) {
    co_return co_await send_call<wire::ChangeSchemasRequest, wire::ChangeSchemasResponse>(
        cluster_, call, deadline);
  }
  co_return co_await send_call<wire::ReadSchemasRequest, wire::ReadSchemasResponse>(cluster_, call,
                                                                                    deadline);
}

}  // namespace moldau::schema_client
