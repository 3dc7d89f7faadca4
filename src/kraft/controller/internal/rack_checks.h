// These checks keep the replicas of each partition in as many racks and regions as a commit needs
// (moldau.min.insync.racks and moldau.min.insync.regions). Brokers never cap those minimums, so a
// partition in too few would accept no records. The functions are pure, and run on any loop.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "controller/internal/decisions.h"

namespace moldau::controller {

// Returns an error if these replicas of a partition are in too few racks or regions.
[[nodiscard]] ApiError check_racks(const View& view, std::string_view topic,
                                   const metadata::Minimum& minimum,
                                   std::span<const base::BrokerId> replicas);
// Applies check_racks() to new partitions. `placed` says that the controller, and not the request,
// has chosen the brokers.
[[nodiscard]] ApiError check_new_racks(const View& view, std::string_view topic,
                                       const config::Values& settings,
                                       const std::vector<Assignment>& assignments, bool placed);

// If a new topic cannot meet the cluster's default minimum of racks or regions, because of its
// replication factor or its allowed regions (moldau.residency), this stores the highest minimum
// that it can meet in its `settings`. A lack of brokers lowers nothing, because it may be
// temporary.
void cap_inherited_minimum(const View& view, std::size_t replicas, config::Values& settings);

// Checks the rack and region minimums in `records`, which change the settings of one resource.
// `accepted` holds the minimums that the same request has changed so far, and receives these too if
// they are valid.
[[nodiscard]] ApiError check_changed_minimums(const View& view,
                                              const metadata::ConfigResource& resource,
                                              std::span<const metadata::Record> records,
                                              metadata::Image& accepted);

// Returns an error if the feature levels after `records` do not support the stored rack and region
// minimums.
[[nodiscard]] ApiError check_levels_for_racks(const View& view,
                                              std::span<const metadata::Record> records);

// Returns why `broker` must not register with `rack`, or an empty string if it may.
[[nodiscard]] std::string why_not_in_rack(const View& view, base::BrokerId broker,
                                          std::string_view rack);

}  // namespace moldau::controller
