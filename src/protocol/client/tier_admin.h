// Has a broker carry out a job of `moldau tier`. The broker works with its own credentials for the
// store; this client only asks how far it is. Every job can be repeated, so one whose broker is
// lost begins again on another. One loop.
#pragma once

#include <functional>

#include "base/time.h"
#include "client/client_error.h"
#include "client/cluster.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "wire/manage_tier_request.h"
#include "wire/manage_tier_response.h"
#include "wire/tier_commands.h"

namespace moldau::client {

struct TierJobOptions {
  // Gets each response of the job while it runs.
  std::function<void(const wire::ManageTierResponse&)> progress = nullptr;
  rt::StopToken token = {};  // cancels the job
};

// `timeout` is how long the job waits for what is behind: for leaders, and for their copies.
[[nodiscard]] wire::ManageTierRequest tier_request(
    wire::TierCommand command, base::Duration timeout = std::chrono::seconds(30));

// Returns when the job is done, which may be with findings that are not safe. It fails when the job
// does, and when no broker has responded for the cluster's `call_timeout`.
[[nodiscard]] rt::Task<ClientResult<wire::ManageTierResponse>> run_tier_job(
    Cluster* cluster, wire::ManageTierRequest request, TierJobOptions options = {});

// Whether the job has done all that it promises, and found nothing at risk.
[[nodiscard]] bool is_safe(const wire::ManageTierResponse& response);

}  // namespace moldau::client
