#include "client/tier_admin.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "base/endian.h"
#include "base/result.h"
#include "client/attempts.h"
#include "rt/random.h"

namespace moldau::client {
namespace {

rt::Task<ClientResult<wire::ManageTierResponse>> ask_about_tier_job(
    Cluster* cluster, wire::ManageTierRequest request) {
  auto response = co_await cluster->call_named<wire::ManageTierResponse>(std::move(request));
  if (!response && response.error().kind == ClientErrorKind::kUnsupported) {
    response.error().message = "this cluster has no tier of Moldau: a broker is Apache Kafka";
  }
  if (!response || response->error_code == wire::ErrorCode::kNone) co_return response;
  co_return fail(response->error_code, response->error_message.empty()
                                           ? wire::to_string(response->error_code)
                                           : response->error_message);
}

bool tier_job_is_lost(const ClientError& error) {
  if (error.kind == ClientErrorKind::kBroker) {
    return error.code == wire::ErrorCode::kBrokerNotAvailable;
  }
  return Cluster::worth_retrying(error);
}

}  // namespace

wire::ManageTierRequest tier_request(wire::TierCommand command, base::Duration timeout) {
  wire::ManageTierRequest request;
  request.command = std::to_underlying(command);
  request.timeout_ms = std::chrono::duration_cast<base::Milliseconds64>(timeout);
  return request;
}

rt::Task<ClientResult<wire::ManageTierResponse>> run_tier_job(Cluster* cluster,
                                                              wire::ManageTierRequest request,
                                                              TierJobOptions options) {
  // After so many failures in a row, any broker may take the job.
  constexpr int kAttemptsAtOneBroker = 3;
  // The id lets its holder read the job's result, so it must not be guessed.
  request.job = rt::random_secret(cluster->loop());
  Attempts attempts(*cluster);
  CO_TRY(co_await cluster->refresh(std::nullopt, attempts.deadline()));
  for (int failures = 0;;) {
    request.cancel = options.token.stop_requested();
    auto response = attempts.track(co_await ask_about_tier_job(cluster, request));
    if (request.cancel) co_return std::unexpected(Cluster::stopped());
    if (response) {
      if (response->done) co_return response;
      attempts.note(response->phase);
      if (options.progress) options.progress(*response);
      request.broker_id = response->broker_id;
      attempts.renew_deadline();
      attempts.reset_backoff();
      failures = 0;
      continue;
    }
    if (!tier_job_is_lost(response.error()) || !co_await attempts.pause()) co_return response;
    if (++failures >= kAttemptsAtOneBroker) request.broker_id = base::kNoBroker;
  }
}

bool is_safe(const wire::ManageTierResponse& response) {
  return std::ranges::none_of(response.findings, &wire::ManageTierResponse::Finding::unsafe);
}

}  // namespace moldau::client
