// The controller's part in the chain of eras: it stores what a broker proposes, if that broker has
// seen the newest era. Pure; any loop.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "controller/internal/decisions.h"

namespace moldau::controller {

// `change` is the content of config::kEraChangeTag.
[[nodiscard]] wire::ErrorCode change_era(const View& view, std::string_view change,
                                         std::vector<metadata::Record>& records);
// A PartitionChangeRecord raises the leader epoch by one only.
[[nodiscard]] metadata::Record jump_to_epoch(const View& view, const base::TopicIdPartition& id,
                                             base::LeaderEpoch epoch);
// A broker that has partitions and no metadata log may have given up metadata that is newer than
// the controller's. Its logs then have leader epochs that the partitions must not get again.
void skip_leader_epochs(const View& view, base::BrokerId broker,
                        std::vector<metadata::Record>& records);
// Before a broker's registration is replaced. Disks of release 0.7.0 have no other sign of a move.
void doubt_new_addresses(const View& view, const wire::RegisterBrokerRecord& next,
                         std::vector<metadata::Record>& records);
// What becomes of the era when moldau.version goes to this level.
[[nodiscard]] ApiError fit_era_to_level(const View& view, std::int16_t level,
                                        std::vector<metadata::Record>& records);

}  // namespace moldau::controller
