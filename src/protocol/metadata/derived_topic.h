// A cluster link keeps diverged or conflicting records of a topic in a derived topic, such as
// TOPIC.diverged-N. This header finds the original topic. It is pure, and may be used on any loop.
#pragma once

#include <string_view>

#include "config/link_settings.h"
#include "metadata/image.h"

namespace moldau::metadata {

// The frozen prefix of the topics and groups that `moldau link rehearse` creates.
inline constexpr std::string_view kRehearsalPrefix = "__rehearsal.";

// Returns the topic whose records a derived topic with these settings holds. Returns null if the
// settings are not those of a derived topic, or if the original is deleted.
[[nodiscard]] inline const Topic* origin_of(const Image& image [[clang::lifetimebound]],
                                            const config::Values& settings) {
  const std::string_view mark = config::text_at(settings, config::kLinkTailOfKey);
  if (mark.empty()) return image.topic(config::text_at(settings, config::kLinkConflictsOfKey));
  const Topic* topic = image.topic(mark.substr(0, mark.find(';')));
  return topic != nullptr && mark.ends_with(topic->id.to_string()) ? topic : nullptr;
}

}  // namespace moldau::metadata
