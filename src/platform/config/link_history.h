// What restores and the controller note of a topic's past, for links to read. Releases before 0.9.0
// pass over these settings. The names and texts are frozen. Values; any loop.
#pragma once

#include <string_view>

namespace moldau::config {

// The lineage with which a topic was restored, in the text of link_state/lineage.h. It has a
// setting of its own, since an older release would take a restore for a promotion, and fail back to
// it.
inline constexpr std::string_view kRestoredTermsKey = "moldau.link.restored.terms";
// Of a restored topic: the lowest leader epoch whose producers it inherits. Lower ones are those of
// a fork's source.
inline constexpr std::string_view kRestoredProducersKey = "moldau.link.restored.producers";

// Of a fork of a linked topic, lists of topic ids: the topics whose log it begins with, and those
// that were merged into them.
inline constexpr std::string_view kForkedIdsKey = "moldau.link.forked.ids";
inline constexpr std::string_view kForkedPeersKey = "moldau.link.forked.peers";

// Of a topic whose compaction was turned off: the offsets that compaction may have reached. The
// controller stores kCompactedToEnd, and a link replaces that by the topic's ends.
inline constexpr std::string_view kCompactedKey = "moldau.link.copy.compacted";
inline constexpr std::string_view kCompactedToEnd = "end";

}  // namespace moldau::config
