// Parts of a broker's error messages on which our clients act, because Kafka's error code does not
// tell the case apart. Nodes and commands of two releases meet, so the words are frozen.
// Pure; any loop.
#pragma once

#include <string_view>

namespace moldau::wire {

// In the UNKNOWN_SERVER_ERROR of a ShareFetch: the leader cannot read the next records.
inline constexpr std::string_view kTierCheckCommand = "moldau tier check";

// In the UNSUPPORTED_VERSION of a share group's request: the broker names the remedy itself.
inline constexpr std::string_view kEnableShareGroupsCommand =
    "moldau cluster features upgrade --release-version 4.4";

// In the error of UpdateFeatures: a node lacks the level. Kafka's controller has the same words.
inline constexpr std::string_view kOnlySupports = "only supports";
inline constexpr std::string_view kSupportThis = "support this";
// In the error of a safe downgrade: what an unsafe one would delete follows.
inline constexpr std::string_view kDowngradeDeletes = "deletes: ";

}  // namespace moldau::wire
