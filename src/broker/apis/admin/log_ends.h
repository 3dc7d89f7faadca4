// Where the logs of this broker end, whatever role their replicas have. `moldau cluster elect`
// compares them.
#pragma once

#include "apis/api_context.h"
#include "wire/describe_log_dirs_response.h"

namespace moldau::broker {

// Loads each log that the response lists, and adds its end and the status of the partition's
// replicas. A log that cannot be read gets no end.
rt::Task<> add_log_ends(ApiContext* shard, wire::DescribeLogDirsResponse* response);

}  // namespace moldau::broker
