// Reads the racks of brokers and the settings of config/rack_settings.h from an image. Pure; any
// loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "metadata/can_commit.h"
#include "metadata/image.h"

namespace moldau::metadata {

// A broker keeps its rack while it is fenced.
[[nodiscard]] RackOf racks_in(const Image& image [[clang::lifetimebound]]);

// Whether the cluster's moldau.version lets stored minimums of racks and regions count.
[[nodiscard]] bool rack_rules_count(const Image& image);

// Whether this setting asks for more than one rack or region.
[[nodiscard]] bool is_rack_rule(std::string_view key, std::string_view value);

// The racks and regions that these settings ask for, whatever the level. The topic's value wins,
// and one that does not parse is passed over.
[[nodiscard]] Minimum stored_minimum(const ConfigValues& of_topic, const ConfigValues& of_cluster);

// The minimum that is in force for a topic whose min.insync.replicas is `replicas`.
[[nodiscard]] Minimum minimum_of(const Image& image, std::string_view topic, std::int32_t replicas);
// The same for a topic that is about to get these settings.
[[nodiscard]] Minimum minimum_with(const Image& image, const ConfigValues& of_topic,
                                   std::int32_t replicas);

// Whether `members` could commit without `leaver`.
[[nodiscard]] bool can_commit_without(std::span<const base::BrokerId> members,
                                      base::BrokerId leaver, const RackOf& rack_of,
                                      const Minimum& minimum);

// Such as "in 1 rack (eu/a), but moldau.min.insync.racks is 2". It is empty if the members have
// the racks and the regions.
[[nodiscard]] std::string rack_shortage(std::span<const base::BrokerId> members,
                                        const RackOf& rack_of, const Minimum& minimum);

// The entries of moldau.leader.racks for a topic with these settings, best first.
[[nodiscard]] std::vector<std::string> leader_racks_with(const Image& image,
                                                         const ConfigValues& of_topic);
// The index of the first entry that is the rack or its region. An unlisted rack ranks last.
[[nodiscard]] std::size_t leader_rank(std::span<const std::string> leader_racks,
                                      std::string_view rack);

}  // namespace moldau::metadata
