// The broker's side of `moldau topic fork`: leaders say where a time lies in their partitions
// (PlanFork), and each replica stages the fork's files (StageFork). An ordinary CreateTopics then
// decides, all at once, that the fork exists.
#pragma once

#include "apis/api.h"

namespace moldau::broker {

rt::Task<Answer> serve_plan_fork(ApiContext& shard, Request request);
rt::Task<Answer> serve_stage_fork(ApiContext& shard, Request request);

}  // namespace moldau::broker
