// The settings that a restore from a backup adds to a topic that was merged with other regions. The
// restored topic has a new id and the old records, which no link may merge a second time. The names
// and texts are frozen. Values; any loop.
#pragma once

#include <string_view>

namespace moldau::config {

// These hold lists of topic ids, the newest first: the ids that the topic has had, and the ids of
// the topics that were merged into it.
inline constexpr std::string_view kRestoredIdsKey = "moldau.link.restored.ids";
inline constexpr std::string_view kRestoredPeersKey = "moldau.link.restored.peers";

}  // namespace moldau::config
