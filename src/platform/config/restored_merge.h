// The settings that a restore from a backup adds to a merged topic: one that clients write in
// several regions, and whose links bring each region the records of the others. The restored topic
// has a new id and the old records, which no link may merge a second time. The names and texts are
// frozen. Values; any loop.
#pragma once

#include <string_view>

namespace moldau::config {

// These hold lists of topic ids, the newest first. The first has the ids that the topic had before
// it was restored. The second has the ids of the other regions' topics whose records were merged
// into it.
inline constexpr std::string_view kRestoredIdsKey = "moldau.link.restored.ids";
inline constexpr std::string_view kRestoredPeersKey = "moldau.link.restored.peers";

}  // namespace moldau::config
