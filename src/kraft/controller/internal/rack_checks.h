// Keeps the replicas of each partition in as many racks and regions as its commits need. Brokers
// never cap those minimums, so a partition with too few would take no records. Pure; any loop.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "controller/internal/decisions.h"

namespace moldau::controller {

// The topics, and "broker all", that store a minimum of racks or regions above 1. They are listed
// for a message, which is empty if there is none.
[[nodiscard]] std::string holders_of_rack_rules(const metadata::Image& image);

// An error when these replicas of a partition are in too few racks or regions.
[[nodiscard]] ApiError check_racks(const View& view, std::string_view topic,
                                   const metadata::Minimum& minimum,
                                   std::span<const base::BrokerId> replicas);
// The same for new partitions. `placed` says that the controller has chosen the brokers.
[[nodiscard]] ApiError check_new_racks(const View& view, std::string_view topic,
                                       const config::Values& settings,
                                       const std::vector<Assignment>& assignments, bool placed);

// Stores the highest possible minimum on a new topic whose replication factor or residency cannot
// meet the cluster's. A lack of brokers lowers nothing, because it may pass.
void cap_inherited_minimum(const View& view, std::size_t replicas, config::Values& settings);

// Checks the `records` that change the settings of one resource. `accepted` has the minimums that
// the request has changed so far, and gets these too if they are fine.
[[nodiscard]] ApiError check_changed_minimums(const View& view,
                                              const metadata::ConfigResource& resource,
                                              std::span<const metadata::Record> records,
                                              metadata::Image& accepted);

// An error when the feature levels after these records do not suit the stored minimums.
[[nodiscard]] ApiError check_levels_for_racks(const View& view,
                                              std::span<const metadata::Record> records);

// Why a broker must not register in that rack; empty if it may.
[[nodiscard]] std::string why_not_in_rack(const View& view, base::BrokerId broker,
                                          std::string_view rack);

}  // namespace moldau::controller
