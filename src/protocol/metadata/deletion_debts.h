// The metadata keeps notes of deletions that a broker's disk or the object store may not have
// carried out yet. The notes are ConfigRecords of two resource types. Their names and texts are
// frozen. The functions are pure, and run on any loop.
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

// The resource type of the ConfigRecords that remember deleted topics. The resource name is the
// topic's name, each key is the id of a deleted topic, and its value is DeletedTopicNote::number.
inline constexpr std::int8_t kDeletedTopicResourceType = 112;
// The metadata remembers only this many deleted topics, the newest ones. A topic is not forgotten
// when its data has been deleted, since a disk or the object store may still be restored from an
// older copy.
inline constexpr std::size_t kDeletedTopicNotesMax = 1'000;
// The resource type and the key under which tier_switches() is stored. The resource name is the
// topic's id.
inline constexpr std::int8_t kTierSwitchesResourceType = 113;
inline constexpr std::string_view kTierSwitchesKey = "switches";

struct DeletedTopicNote {
  std::string name;
  base::TopicId id;
  std::int64_t number = 0;  // A topic that was deleted later has a higher number.
};
// Returns the deleted topics that the metadata remembers, oldest first.
[[nodiscard]] std::vector<DeletedTopicNote> deleted_topic_notes(const Image& image);
// Returns the ids of the deleted topics that had this name, except those that a restore has brought
// back.
[[nodiscard]] std::vector<base::TopicId> deleted_topics_named(const Image& image,
                                                              std::string_view name);

// Returns a counter that rises, at least to the wall clock time, whenever the topic's tiered
// storage is turned off, or nullopt if it never was. It is 0 while a leader may run a release that
// does not write the counter into the partition's manifest.
[[nodiscard]] std::optional<std::int64_t> tier_switches(const Image& image,
                                                        const base::TopicId& topic);

// Returns whether the topic is tiered or may have been, so that the object store may have its data.
[[nodiscard]] bool may_have_objects(const Image& image, const Topic& topic);
// Returns the topics that are in `before` but not in `after`, and may have data in the object
// store.
[[nodiscard]] std::vector<base::TopicId> deleted_between(const Image& before, const Image& after);

}  // namespace moldau::metadata
