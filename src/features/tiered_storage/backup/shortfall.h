// Compares a partition's manifest with its leader's offsets, for `moldau tier status`, `sync` and
// `check`. It uses neither clock nor store; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "tier/manifest.h"
#include "wire/manage_tier_response.h"
#include "wire/report_tier_response.h"

namespace moldau::backup {

struct PartitionEnds {
  // The partition's name, such as "orders-3".
  std::string name;
  // Null if the store has no manifest of the partition.
  const tier::Manifest* manifest = nullptr;
  // The leader's report from before the manifest was read.
  const wire::ReportTierResponse::Partition* leader = nullptr;
  // True if the cluster deletes no record in the store, because it may run on copies of another
  // cluster's disks.
  bool is_held = false;
  // The topic's metadata::tier_switches(), which rises when its tiered storage is turned off.
  std::int64_t switches = 0;
};

// Returns a finding for the most serious mismatch between the manifest and the leader's report.
// Returns nullopt if there is none.
[[nodiscard]] std::optional<wire::ManageTierResponse::Finding> find_shortfall(
    const PartitionEnds& ends);

// Returns a sentence with the `moldau tier give-up` command for the lost range at this offset.
[[nodiscard]] std::string how_to_give_up(std::string_view partition, base::Offset offset);

}  // namespace moldau::backup
