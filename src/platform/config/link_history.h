// The settings in which restores, forks and the controller record a topic's past, for cluster links
// to read. The names and texts are frozen. Values; any loop.
#pragma once

#include <string_view>

namespace moldau::config {

// Holds the history of promotions with which a topic was restored, in the text format of
// link_state/promotion_history.h.
inline constexpr std::string_view kRestoredTermsKey = "moldau.link.restored.terms";
// Holds, for a topic that was restored from a backup, the lowest leader epoch from whose batches
// the topic inherits producer state. If the topic is a fork (it began with another topic's
// records), the lower epochs are those of that other topic.
inline constexpr std::string_view kRestoredProducersKey = "moldau.link.restored.producers";

// These are set on a fork (a new topic that begins with another topic's records) of a linked topic.
// The first lists the ids of the topics whose log the fork begins with. The second lists the ids of
// the topics in other regions whose records links had merged into those.
inline constexpr std::string_view kForkedIdsKey = "moldau.link.forked.ids";
inline constexpr std::string_view kForkedPeersKey = "moldau.link.forked.peers";

// Holds, for a topic whose compaction was turned off, the offsets that compaction may have reached.
// The controller stores kCompactedToEnd, and a link replaces that by the topic's end offsets.
inline constexpr std::string_view kCompactedKey = "moldau.link.copy.compacted";
inline constexpr std::string_view kCompactedToEnd = "end";

}  // namespace moldau::config
