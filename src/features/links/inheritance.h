// A merge with a promoted mirror begins behind what the topic had from the former writers. If that
// mirror loses records, a rejoin must not go back into them: no import of its own marks the place.
// Pure; any loop.
#pragma once

#include <string>

#include "links/plan.h"

namespace moldau::links {

// The names are frozen, and followed by the id of the peer's topic.
// "TERM;OFFSETS": how far the topic had the log of that former writer when the merge began.
inline constexpr std::string_view kInheritedPrefix = "moldau.link.copy.inherited.";
// While the link is stopped for a loss: how much of that the peer's log still begins with.
inline constexpr std::string_view kRejoinFloorPrefix = "moldau.link.copy.floor.";

// For the change in which the topic meets the source, and begins to read it at `checkpoint`.
void note_inherited(Change& change, const LocalTopic& local, const SourceTopic& source,
                    const Offsets& checkpoint);
// For each round of the merge, since the source may be promoted again at other offsets.
void note_rejoin_floor(Change& change, const LocalTopic& local, const SourceTopic& source);

[[nodiscard]] inline std::string rejoin_floor_key(const base::TopicId& source_id) {
  return std::string(kRejoinFloorPrefix) + source_id.to_string();
}

}  // namespace moldau::links
