// The tagged fields of BrokerHeartbeat by which the active controller learns what fills the disks.
// Kafka neither sends nor reads them. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "wire/balancing_tags.h"

namespace moldau::balancer {

// The most replicas and directories that one usage report lists. The decoder rejects longer lists:
// see schema/own/tags/balancing.tags.
inline constexpr std::size_t kReportedReplicasMax = 1'000;
inline constexpr std::size_t kReportedDirectoriesMax = 1'000;
// The largest size in a report. Larger ones are clamped to it, so that the planner's sums and
// percentages do not overflow.
inline constexpr std::int64_t kReportedBytesMax = std::int64_t{1} << 52;

using UsageRequest = wire::UsageRequestBody;

struct Usage {
  struct Directory {
    std::int64_t total_bytes = 0;
    std::int64_t free_bytes = 0;  // includes the files that await deletion

    friend bool operator==(const Directory&, const Directory&) = default;
  };
  using Sizes = std::vector<std::pair<base::TopicIdPartition, std::int64_t>>;

  std::int64_t request_id = 0;
  std::map<base::DirectoryId, Directory> directories = {};
  // The local size in bytes of the broker's largest replicas, at most kReportedReplicasMax.
  std::map<base::TopicIdPartition, std::int64_t> largest = {};
  // No replica that is not in `largest` has more bytes than this.
  std::int64_t other_bytes = 0;
  // Whether every directory of log.dirs works.
  bool all_online = false;
  // The mean size of the replicas that are not in `largest`.
  std::int64_t mean_other_bytes = 0;
  // The replicas that still ask the others for records which damage has taken, at most
  // kReportedReplicasMax.
  std::set<base::TopicIdPartition> asking = {};

  void set_replicas(Sizes sizes);

  friend bool operator==(const Usage&, const Usage&) = default;
};

using Reports = std::map<base::BrokerId, std::shared_ptr<const Usage>>;

[[nodiscard]] wire::UnknownTag balancing_tag(const std::optional<UsageRequest>& request);
[[nodiscard]] std::optional<UsageRequest> usage_request_in(const wire::UnknownTags& tags);

[[nodiscard]] wire::UnknownTags usage_tags(const Usage& usage);
[[nodiscard]] std::optional<Usage> usage_in(const wire::UnknownTags& tags);

}  // namespace moldau::balancer
