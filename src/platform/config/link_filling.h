// A mirror is filling while it is a table that lacks part of its source: during its first copy, and
// after a failback has truncated it. Whoever would take it for the whole table refuses meanwhile.
// Values; any loop.
#pragma once

#include <string_view>

#include "config/link_settings.h"

namespace moldau::config {

// Set until each partition has reached an end that its source had afterwards (frozen).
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
