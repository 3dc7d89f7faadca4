// What the metadata remembers of deletions, for the disks and the store that have not carried them
// out yet. The notes are ConfigRecords of two types, which older releases keep and ignore; their
// names and texts are frozen. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "metadata/image.h"

namespace moldau::metadata {

// The resource has a topic's name. Each key is the id of a deleted topic, and its value a number.
inline constexpr std::int8_t kDeletedTopicResourceType = 112;
// The newest stay. Nobody tells the controller that one is paid, since a disk or the store may
// still go back to a copy.
inline constexpr std::size_t kDeletedTopicNotesMax = 1'000;
// The resource has a topic's id, and this key.
inline constexpr std::int8_t kTierSwitchesResourceType = 113;
inline constexpr std::string_view kTierSwitchesKey = "switches";

struct DeletedTopicNote {
  std::string name;
  base::TopicId id;
  std::int64_t number = 0;  // a later note has a higher one
};
// Oldest first.
[[nodiscard]] std::vector<DeletedTopicNote> deleted_topic_notes(const Image& image);
// Those of one name, without an id that a restore has used again.
[[nodiscard]] std::vector<base::TopicId> deleted_topics_named(const Image& image,
                                                              std::string_view name);

// Nothing unless the topic's tier was ever turned off. Else a count that rises each time, at least
// to the clock. It is 0 while a leader may run a release that does not put it into the manifest.
[[nodiscard]] std::optional<std::int64_t> tier_switches(const Image& image,
                                                        const base::TopicId& topic);

// It is tiered, or may have been.
[[nodiscard]] bool may_have_objects(const Image& image, const Topic& topic);
// The topics of `before` that may have objects, and that `after` lacks.
[[nodiscard]] std::vector<base::TopicId> deleted_between(const Image& before, const Image& after);

}  // namespace moldau::metadata
