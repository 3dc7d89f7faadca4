// The Kafka requests that several views send. Unlike those of the commands they are not tried
// again: a page shows at once what can be known, says what is missing, and looks again soon. Loop
// 0.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "apis/activity.h"
#include "metadata/acl.h"
#include "rt/call_all.h"
#include "web/internal/call.h"
#include "wire/describe_log_dirs_response.h"
#include "wire/list_groups_response.h"
#include "wire/special_values.h"

namespace moldau::web {

using TopicMetadata = wire::MetadataResponse::MetadataResponseTopic;

// What the caller may do with a resource. Views look before they ask: each refused request would be
// a denial in the audit trail, every few seconds.
struct Rights {
  std::int32_t bits = 0;
  [[nodiscard]] bool allow(metadata::AclOperation operation) const {
    return bits > 0 && (bits >> static_cast<int>(operation) & 1) != 0;
  }
};
rt::Task<Refusable<Rights>> cluster_rights(Call* call);

// With its partitions in order, and the caller's rights.
rt::Task<Refusable<TopicMetadata>> ask_topic(Call* call, std::string name);

// By partition: the first offset at or after the time, which is -1 when there is none. Nothing for
// partitions that were not asked for, or whose leader does not tell.
using PartitionOffsets = std::vector<std::optional<base::Offset>>;
rt::Task<PartitionOffsets> ask_offsets(Call* call, const TopicMetadata* topic, base::Timestamp time,
                                       bool committed);

// The responses of the brokers that respond; the others are named in `not_seen`.
template <class Response>
using ByBroker = std::map<base::BrokerId, Response>;
using NotSeen = std::vector<std::string>;

struct WantedLogs {
  bool all = false;
  std::map<base::TopicName, std::vector<base::PartitionIndex>> some;
};
// Needs Describe on the cluster.
rt::Task<ByBroker<wire::DescribeLogDirsResponse>> ask_log_dirs(Call* call, WantedLogs logs,
                                                               broker::ActivityWish wish,
                                                               NotSeen* not_seen);
// With their lags.
rt::Task<ByBroker<wire::ListGroupsResponse>> ask_groups(Call* call, broker::ActivityWish wish,
                                                        NotSeen* not_seen);

// Bytes and records a second.
struct Rates {
  double bytes_in = 0;
  double bytes_out = 0;
  double records_in = 0;

  void add(const broker::Flow& flow);
  void write_to(json::object& document, bool known) const;
};

}  // namespace moldau::web
