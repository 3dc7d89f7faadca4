// TierReport collects the status of a broker's tiered partitions as health findings and metrics.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "apis/health.h"
#include "apis/metric_family.h"
#include "tier_host/tiered_partitions.h"

namespace moldau::broker {

struct TierReport {
  // The totals over those partitions of a topic that this broker leads.
  struct Topic {
    std::uint64_t stored_bytes = 0;
    std::uint64_t stored_segments = 0;
    std::uint64_t uncopied_bytes = 0;
    // The longest time for which a partition's records have waited for their upload.
    base::Duration uncopied_for{0};
  };
  using Failures = std::map<objects::Error::Kind, std::uint64_t>;

  // Adds the partitions of one loop. Call it on that loop.
  void add(TieredPartitions& partitions);
  [[nodiscard]] MetricFamilies metrics(bool usable) const;

  Health health;
  std::map<std::string, Topic> topics;
  std::uint64_t copied_bytes = 0;
  std::uint64_t copied_segments = 0;
  std::uint64_t deleted_objects = 0;
  std::uint64_t downloaded_bytes = 0;
  std::uint64_t cache_bytes = 0;
  std::uint64_t reads = 0;
  std::uint64_t read_waits = 0;
  Failures copy_failures;
  Failures read_failures;
};

}  // namespace moldau::broker
