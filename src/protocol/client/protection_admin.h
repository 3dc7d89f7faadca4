// Reads a topic's protection from its leaders, which are the ones that remove records. One loop.
#pragma once

#include <functional>
#include <string>

#include "client/client_error.h"
#include "client/cluster.h"
#include "config/protection.h"
#include "rt/task.h"
#include "wire/describe_configs_response.h"

namespace moldau::client {

using ProtectionTest = std::function<bool(const config::Protection&)>;

[[nodiscard]] config::Protection protection_in(
    const wire::DescribeConfigsResponse::DescribeConfigsResult& settings);

// Fails unless each broker that leads a partition now tells a protection that passes the test, and
// has no removal under way which that protection bars. A later leader has read the change, since
// its election follows it in the metadata.
rt::Task<ClientResult<config::Protection>> protection_at_leaders(Cluster* cluster,
                                                                 std::string topic,
                                                                 ProtectionTest test);
// Repeats that after a change, for the cluster's `call_timeout`.
rt::Task<ClientResult<config::Protection>> await_protection(Cluster* cluster, std::string topic,
                                                            ProtectionTest test);

}  // namespace moldau::client
