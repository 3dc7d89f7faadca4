// Reads the brokers' racks and the settings of config/rack_settings.h from a metadata image. The
// functions are pure, and run on any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/topic_config.h"
#include "metadata/can_commit.h"
#include "metadata/image.h"

namespace moldau::metadata {

// Returns a function that looks up a broker's rack in `image`. A fenced broker keeps its rack.
[[nodiscard]] RackOf racks_in(const Image& image [[clang::lifetimebound]]);

// Returns whether the stored minimums of racks and regions apply. Apache Kafka and releases before
// 0.15.0 store them unchecked, so they count only once moldau.version has been raised over them.
[[nodiscard]] bool rack_rules_count(const Image& image);

// Returns whether this setting requires more than one rack or region for a commit.
[[nodiscard]] bool is_rack_rule(std::string_view key, std::string_view value);

// Returns the name by which messages call a topic, or the settings for all brokers. It is empty for
// other resources, whose minimum of racks never counts.
[[nodiscard]] std::string_view rack_rule_holder(const ConfigResource& resource);
// Returns rack_rule_holder() of each resource that stores a minimum of racks or regions above 1.
[[nodiscard]] std::vector<std::string_view> holders_of_rack_rules(const Image& image);

// Returns the racks and regions that these settings require, regardless of moldau.version. The
// topic's value overrides the cluster's, and a value that does not parse is ignored.
[[nodiscard]] Minimum stored_minimum(const ConfigValues& of_topic, const ConfigValues& of_cluster);

// Returns the minimum that is in force for a topic with this configuration. Minimum::capped_at()
// gives that of one partition.
[[nodiscard]] Minimum minimum_of(const Image& image, std::string_view topic,
                                 const config::TopicConfig& config);
// The same from min.insync.replicas alone. `replicas` is empty if nothing sets that key.
[[nodiscard]] Minimum minimum_of(const Image& image, std::string_view topic,
                                 std::optional<std::int32_t> replicas);
// These return what minimum_of() would for a topic that is about to get the settings `of_topic`.
[[nodiscard]] Minimum minimum_with(const Image& image, const ConfigValues& of_topic,
                                   const config::TopicConfig& config);
[[nodiscard]] Minimum minimum_with(const Image& image, const ConfigValues& of_topic,
                                   std::optional<std::int32_t> replicas);

// Returns the min.insync.replicas that clients are told for a topic. As in Kafka, a value that is
// set is not capped at the replicas.
[[nodiscard]] std::int32_t shown_min_isr(const Minimum& minimum, const Topic& topic);

// Returns whether `members` could commit without `leaver`.
[[nodiscard]] bool can_commit_without(std::span<const base::BrokerId> members,
                                      base::BrokerId leaver, const RackOf& rack_of,
                                      const Minimum& minimum);

// Describes what `members` lack, such as "in 1 rack (eu/a), but moldau.min.insync.racks is 2". The
// text is empty if they are in enough racks and regions.
[[nodiscard]] std::string rack_shortage(std::span<const base::BrokerId> members,
                                        const RackOf& rack_of, const Minimum& minimum);

// Returns the entries of moldau.leader.racks for a topic with these settings, most preferred first.
[[nodiscard]] std::vector<std::string> leader_racks_with(const Image& image,
                                                         const ConfigValues& of_topic);
// Returns the index of the first entry that names `rack` or its region. An unlisted rack ranks
// last.
[[nodiscard]] std::size_t leader_rank(std::span<const std::string> leader_racks,
                                      std::string_view rack);

}  // namespace moldau::metadata
