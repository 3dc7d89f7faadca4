// A compacted mirror topic is "filling" while it lacks part of its source topic: during its first
// copy, and after a failback has truncated it. Operations that would treat it as a complete table
// refuse to run meanwhile. Values; any loop.
#pragma once

#include <string_view>

#include "config/link_settings.h"

namespace moldau::config {

// This key is set until each partition has reached an end offset that the source had after the
// filling began. The name is frozen.
inline constexpr std::string_view kLinkFillingKey = "moldau.link.filling";
inline constexpr std::string_view kFillingText =
    "the topic is a mirror that is not whole yet; moldau link describe shows how far it is";

[[nodiscard]] inline bool is_filling(const Values& topic) {
  if (!topic.contains(kLinkFillingKey)) return false;
  // Release 0.3.0 leaves the key on a topic that it promotes.
  const LinkState state = topic_link_of(topic).state;
  return is_copying(state) || state == LinkState::kSaving || state == LinkState::kRewinding;
}

}  // namespace moldau::config
