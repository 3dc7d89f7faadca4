// The controller's part in keeping eras. An era is a stretch of history in which the cluster's
// disks were not restored or copied (docs/internals/eras.md). The controller stores the era that a
// broker proposes, if that broker has seen the current one. The functions are pure, and run on any
// loop.
#pragma once

#include <string_view>
#include <vector>

#include "controller/internal/decisions.h"

namespace moldau::controller {

// Adds the records for a broker's proposal. `change` is the content of wire::kEraChangeTag: the
// era that the broker has seen, a newline, and the next era or a value for metadata::kDoubtKey.
// Returns INVALID_UPDATE_VERSION if the broker has not seen the current era.
[[nodiscard]] wire::ErrorCode change_era(const View& view, std::string_view change,
                                         std::vector<metadata::Record>& records);
// Returns a PartitionRecord that sets the partition's leader epoch to `epoch`. A
// PartitionChangeRecord could raise it only by one.
[[nodiscard]] metadata::Record jump_to_epoch(const View& view, const base::TopicIdPartition& id,
                                             base::LeaderEpoch epoch);
// Raises the leader epochs of all partitions on `broker` by a large amount. A broker that has
// partitions but no metadata log may have discarded metadata that is newer than the controller's.
// Its logs then have leader epochs that the partitions must not use again.
void skip_leader_epochs(const View& view, base::BrokerId broker,
                        std::vector<metadata::Record>& records);
// Records that the cluster may run on copied disks (metadata::kOpenDoubt) if a broker registers
// with other addresses than before. It does so only if the cluster may have an object store and has
// no era yet, because on disks that release 0.7.0 wrote, new addresses are the only sign of a move.
// Call it before the broker's registration is replaced.
void doubt_new_addresses(const View& view, const wire::RegisterBrokerRecord& next,
                         std::vector<metadata::Record>& records);
// Adds the records that delete the stored era, for lowering moldau.version to 0.
void drop_era(const View& view, std::vector<metadata::Record>& records);

}  // namespace moldau::controller
