// What /metrics says, in Prometheus' text exposition format. Our own names begin with moldau_;
// units are in the names (seconds, bytes); totals end in _total. Pure; docs/reference/metrics.md
// has them all.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "metrics/recent_load.h"
#include "node/admin.h"
#include "rt/process_stats.h"

namespace moldau::console {

// One look at the node.
struct NodeMetrics {
  broker::NodeSnapshot node;
  broker::TopicsSnapshot topics;
  broker::MetricFamilies features = {};
  broker::GroupLags groups;
  broker::Health health;
  Load load;
  std::optional<rt::ProcessStats> process;
  broker::CheckInputs check_inputs = {};
  broker::DiskSpaces disks = {};
  broker::VisibleNames visible = {};  // to the caller
};

// Topics, and for Kafka's names partitions, that one look tells: some MB. What is beyond is
// counted.
inline constexpr std::size_t kTopicsToldMax = 10'000;
inline constexpr std::size_t kPartitionsToldMax = 10'000;

// Which names: "moldau", "kafka" or "both"; nothing when it is none of them.
[[nodiscard]] std::optional<std::string> metrics_text(std::string_view names,
                                                      const broker::Admin& admin,
                                                      const NodeMetrics& metrics);

}  // namespace moldau::console
