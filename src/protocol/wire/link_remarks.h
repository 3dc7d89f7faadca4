// Phrases by which the commands of a promotion recognize remarks of DescribeLinks. Brokers of other
// releases send them too, so their texts are frozen. Pure; any loop.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace moldau::wire::link_remark {

// The mirror keeps records for longer than its source.
inline constexpr std::string_view kNotShortened =
    "A new source does not shorten what a topic keeps.";
// A share group repeats work, as it does on any busy queue.
inline constexpr std::string_view kDeliveredAgain = " beyond its start offsets, and gets ";
// A switchover copies the offsets without waiting for a cut.
inline constexpr std::string_view kOnlyAtFailover =
    "After a failover it cannot repeat all its work.";
inline constexpr std::string_view kGroupsGone =
    "The source has deleted or expired the offsets of these groups, whose copies stay here: ";
// Before release 4.1, Apache Kafka cannot list the groups that have settings.
inline constexpr std::string_view kSettingsUnlisted =
    "The link knows the settings only of share groups.";
// Each cluster chooses its brokers' min.insync.replicas.
inline constexpr std::string_view kDefaultOfSource = " by default at the source.";

// Reports whether a switchover may go on in spite of an entry of `groups_left` or `state_left`.
[[nodiscard]] inline bool is_harmless(std::string_view reason) {
  return std::ranges::any_of(std::array{kNotShortened, kDeliveredAgain, kOnlyAtFailover,
                                        kGroupsGone, kSettingsUnlisted, kDefaultOfSource},
                             [reason](std::string_view phrase) { return reason.contains(phrase); });
}

// One of `cut_doubts`.
inline constexpr std::string_view kNoCutYet =
    "It has no cut yet, so a failover can tear its transactions.";

inline constexpr std::string_view kOnlyACopy = "the source has only a copy of it.";
inline constexpr std::string_view kStaleCopy =
    "The source has a stale copy of an earlier topic of this name, which was deleted here.";

// Reports whether a link refuses a topic only because it is a leftover of one that was deleted in
// the receiving cluster. No client writes it, so a promotion does not leave it out.
[[nodiscard]] inline bool is_leftover(std::string_view problem) {
  return problem.contains(kOnlyACopy) || problem.contains(kStaleCopy);
}

}  // namespace moldau::wire::link_remark
