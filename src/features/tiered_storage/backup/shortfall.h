// Compares a partition's manifest with its leader and with a cut, for `status`, `sync`, `check` and
// `restore`. No clock, no store; any loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "tier/manifest.h"
#include "wire/manage_tier_response.h"
#include "wire/report_tier_response.h"

namespace moldau::backup {

struct PartitionEnds {
  std::string name;                          // "orders-3"
  const tier::Manifest* manifest = nullptr;  // null: the store has none
  // A report from before the manifest was read. Null in a restore, which has no leader to ask.
  const wire::ReportTierResponse::Partition* leader = nullptr;
  base::Offset cut_end = base::kNoOffset;  // in the backup's newest cut
  bool is_held = false;                    // the cluster's deletions are on hold
};

// The gravest way in which the manifest falls short, if any.
[[nodiscard]] std::optional<wire::ManageTierResponse::Finding> find_shortfall(
    const PartitionEnds& ends);

// A sentence with the command for the lost range at that offset.
[[nodiscard]] std::string how_to_give_up(std::string_view partition, base::Offset offset);

}  // namespace moldau::backup
