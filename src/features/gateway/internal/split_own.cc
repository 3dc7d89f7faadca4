// LookUpKeys and PlanFork go to the leaders of their partitions, StageFork, ManageTier and
// CompactLogs to the broker that they name.
#include "gateway/internal/split_own.h"

#include <algorithm>
#include <utility>

#include "wire/compact_logs_request.h"
#include "wire/look_up_keys_request.h"
#include "wire/look_up_keys_response.h"
#include "wire/manage_tier_request.h"
#include "wire/plan_fork_request.h"
#include "wire/plan_fork_response.h"
#include "wire/stage_fork_request.h"

namespace moldau::broker::gateway {
namespace {

template <class Message>
void sift_partitions_of_topic(Message& message, Sieve& sieve) {
  std::erase_if(message.partitions, [&](const auto& partition) {
    return sieve.drops(sieve.places().leader(message.topic, partition.partition_index));
  });
}

void add_looked_up(wire::LookUpKeysResponse& whole, wire::LookUpKeysResponse& part,
                   base::BrokerId /*node*/) {
  whole.partition_count = std::max(whole.partition_count, part.partition_count);
  move_items(whole.partitions, part.partitions);
}

void add_planned(wire::PlanForkResponse& whole, wire::PlanForkResponse& part,
                 base::BrokerId /*node*/) {
  if (whole.configs.empty()) whole.configs = std::move(part.configs);
  move_items(whole.partitions, part.partitions);
}

// For a broker that is away the entry responds, with an error.
template <class Message>
Split whole_for_named_broker(const Cutting& cutting) {
  Message message;
  if (auto refused = read_body(*cutting.shard, *cutting.request, message)) {
    return {.refusal = std::move(refused)};
  }
  const Places& places = cutting.places;
  return whole_for(cutting, places.is_live(message.broker_id) ? message.broker_id : places.entry());
}

}  // namespace

Split split_look_up_keys(const Cutting& cutting) {
  using Message = wire::LookUpKeysRequest;
  return split_by<Message>(cutting, &sift_partitions_of_topic<Message>,
                           &merge_by<wire::LookUpKeysResponse, &add_looked_up>);
}

Split split_plan_fork(const Cutting& cutting) {
  using Message = wire::PlanForkRequest;
  return split_by<Message>(cutting, &sift_partitions_of_topic<Message>,
                           &merge_by<wire::PlanForkResponse, &add_planned>);
}

Split split_stage_fork(const Cutting& cutting) {
  return whole_for_named_broker<wire::StageForkRequest>(cutting);
}

Split split_compact_logs(const Cutting& cutting) {
  return whole_for_named_broker<wire::CompactLogsRequest>(cutting);
}

Split split_manage_tier(const Cutting& cutting) {
  return whole_for_named_broker<wire::ManageTierRequest>(cutting);
}

}  // namespace moldau::broker::gateway
