// ReportTier, on both sides: what jobs and the writer of backups ask of the brokers of their
// cluster.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "apis/broker_services.h"
#include "base/ids.h"
#include "rt/task.h"
#include "wire/report_tier_request.h"
#include "wire/report_tier_response.h"

namespace moldau::backup {

using PartitionReport = wire::ReportTierResponse::Partition;
using PartitionReports = std::map<base::TopicIdPartition, PartitionReport>;

// The numbers are sent between brokers (frozen).
enum class Authorizer : std::int8_t {
  kUnknown = 0,
  kNone = 1,
  kOpenWithoutAcls = 2,
  kClosedWithoutAcls = 3,
};

// This broker's response. On the shard's loop.
rt::Task<wire::ReportTierResponse> report(broker::ApiContext* shard,
                                          wire::ReportTierRequest request);

// Loop 0. One attempt; a broker that does not respond gives kBrokerNotAvailable.
rt::Task<wire::ReportTierResponse> ask_broker(broker::BrokerServices* node, base::BrokerId id,
                                              wire::ReportTierRequest request);
// Loop 0. Asks all brokers that are not fenced.
rt::Task<std::vector<wire::ReportTierResponse>> ask_brokers(broker::BrokerServices* node,
                                                            wire::ReportTierRequest request);
// Loop 0. Lacks the partitions whose leader has not responded, or is deposed.
rt::Task<PartitionReports> ask_leaders(broker::BrokerServices* node,
                                       std::vector<base::TopicId> topics, bool copy_now);

}  // namespace moldau::backup
