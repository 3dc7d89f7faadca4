// The controller's part in the lineage of linked topics: it notes their deletion, so that no link
// brings them back, and notes their forks and the end of their compaction. Pure; any loop.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "controller/internal/decisions.h"

namespace moldau::controller {

// Beyond either, the oldest notes go.
inline constexpr std::size_t kDeletionNotesMax = 10'000;
inline constexpr std::size_t kDeletionNotesOfNameMax = 8;

// Adds a note for each topic that the records remove and that another cluster may have a copy of.
void note_deletions(const View& view, std::vector<metadata::Record>& records);
void drop_deletion_notes(const View& view, std::string_view topic,
                         std::vector<metadata::Record>& records);
// Adds the records that remove all that needs moldau.version 3.
void drop_lineage_state(const View& view, std::vector<metadata::Record>& records);

// Adds to the settings of a new fork whose records it has, if its source is a linked topic.
void note_fork(const View& view, const base::TopicId& source_id, config::Values& fork);
// Adds a note if the topic is linked, and if that cleanup.policy turns its compaction off. Nothing
// stands for the default.
void note_end_of_compaction(const View& view, std::string_view topic,
                            const std::optional<std::string>& policy,
                            std::vector<metadata::Record>& records);

}  // namespace moldau::controller
