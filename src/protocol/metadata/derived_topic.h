// Which topic a side topic or a conflict topic of a link holds records of. Pure; any loop.
#pragma once

#include <string_view>

#include "config/link_settings.h"
#include "metadata/image.h"

namespace moldau::metadata {

// Of the topics and groups that `moldau link rehearse` creates (frozen).
inline constexpr std::string_view kRehearsalPrefix = "__rehearsal.";

// By the derived topic's settings. Null for any other topic, and when the origin is gone.
[[nodiscard]] inline const Topic* origin_of(const Image& image [[clang::lifetimebound]],
                                            const config::Values& settings) {
  const std::string_view mark = config::text_at(settings, config::kLinkTailOfKey);
  if (mark.empty()) return image.topic(config::text_at(settings, config::kLinkConflictsOfKey));
  const Topic* topic = image.topic(mark.substr(0, mark.find(';')));
  return topic != nullptr && mark.ends_with(topic->id.to_string()) ? topic : nullptr;
}

}  // namespace moldau::metadata
