// Both sides of the ReportTier request, with which jobs and the backup writer query the brokers of
// their cluster.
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

// How a broker authorizes requests. The numbers are sent between brokers (frozen).
enum class Authorizer : std::int8_t {
  kUnknown = 0,
  kNone = 1,
  kOpenWithoutAcls = 2,
  kClosedWithoutAcls = 3,
};

// Handles a ReportTier request on this broker. Call it on the shard's loop.
rt::Task<wire::ReportTierResponse> report(broker::ApiContext* shard,
                                          wire::ReportTierRequest request);

// Sends the request to one broker, without retries. A broker that does not respond gives
// kBrokerNotAvailable. Loop 0.
rt::Task<wire::ReportTierResponse> ask_broker(broker::BrokerServices* node, base::BrokerId id,
                                              wire::ReportTierRequest request);
// Sends the request to all brokers that are not fenced. Loop 0.
rt::Task<std::vector<wire::ReportTierResponse>> ask_brokers(broker::BrokerServices* node,
                                                            wire::ReportTierRequest request);
// Returns the leaders' reports on these topics. The result lacks the partitions whose leader has
// not responded or is deposed. Loop 0.
rt::Task<PartitionReports> ask_leaders(broker::BrokerServices* node,
                                       std::vector<base::TopicId> topics, bool copy_now);

}  // namespace moldau::backup
