// Decides which topics may join a merge, and when a merged table (a compacted merged topic) cannot
// continue without bringing deleted keys back. The code does no I/O and runs on any loop.
//
// A table's records from before the merge have no versions, so they can be ordered only against
// writes that came after them. Therefore only one member, the founder, may have such records.
#pragma once

#include <expected>
#include <string>

#include "links/plan.h"

namespace moldau::links {

// Which of two tables have records.
struct Filled {
  bool here = false;
  bool at_source = false;
};

// Checks two topics before a link merges `source` into `local` for the first time. Returns the
// founder that both must store, which is the zero id if there is none, or why they cannot be
// merged. `filled` matters only for tables.
[[nodiscard]] std::expected<base::TopicId, std::string> admit_source(const LocalTopic& local,
                                                                     const SourceTopic& source,
                                                                     Filled filled);

// Reports whether a link has read the topic `id` into `table`, which no longer stores how far.
// Compaction may since have removed tombstones that the other topic lacks.
[[nodiscard]] bool has_dropped_peer(const LocalTopic& table, const base::TopicId& id);

// Returns why the link must not rejoin the source of `table`, which has lost records, or an empty
// string. Tombstones from before `kept_since` may be gone.
[[nodiscard]] std::string rejoin_refusal(const LocalTopic& table, std::string_view link,
                                         base::Timestamp kept_since);

// Releases up to 0.21.0 let a promoted mirror join a merge. It counts the former writer's records
// as its own, so one batch can have two origins. Returns the offsets below which that may be so.
[[nodiscard]] Offsets shared_ends_of(const TopicState& state);
// Makes shared_ends_of(next) cover those of the source.
void take_shared_ends(TopicState& next, const SourceTopic& source);

}  // namespace moldau::links
