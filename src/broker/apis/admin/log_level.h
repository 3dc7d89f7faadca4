// The resource type BROKER_LOGGER (KIP-412): the level of this node's log while it runs, until its
// next start. Kafka has a logger for each class; we have one, `root`, for all that the node writes.
// Source: RuntimeLoggerManager.java (4.4).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "apis/admin/config_resources.h"
#include "apis/api_context.h"
#include "rt/task.h"
#include "wire/incremental_alter_configs_request.h"

namespace moldau::broker {

inline constexpr std::string_view kRootLogger = "root";

[[nodiscard]] std::string log_level_name(const ApiContext& shard);

// Nothing when it was done, or could be done.
using LoggerChange = wire::IncrementalAlterConfigsRequest::AlterConfigsResource;
rt::Task<std::optional<ConfigRefusal>> alter_log_level(ApiContext& shard, LoggerChange change,
                                                       bool validate_only);

}  // namespace moldau::broker
