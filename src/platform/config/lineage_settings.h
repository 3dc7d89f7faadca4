// What moldau.version 3 adds to link_settings.h: a topic's history, and the controller's notes of
// linked topics that were deleted. The names and texts are frozen. Values; any loop.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/number_text.h"
#include "config/link_settings.h"

namespace moldau::config {

// All topic settings of that level begin so, and lowering the level removes them.
inline constexpr std::string_view kLineageKeyPrefix = "moldau.link.lineage.";
// The text of link_state/lineage.h.
inline constexpr std::string_view kLineageTermsKey = "moldau.link.lineage.terms";
// The ids of the topics that a mirror's records pass through, from its source to their writer.
inline constexpr std::string_view kLineageChainKey = "moldau.link.lineage.chain";
// The term for which the topic last gave up a divergent tail. Its mirrors may have that tail too.
inline constexpr std::string_view kLineageRewoundKey = "moldau.link.lineage.rewound";
// How far the log had the records of merging regions when its last term began.
inline constexpr std::string_view kLineageImportedKey = "moldau.link.lineage.imported";
// How far the records of former writers are merged from their successors.
inline constexpr std::string_view kLineageClaimedKey = "moldau.link.lineage.claimed";

// The values of moldau.link.merged. Before release 0.4.0 it is "true" for both.
inline constexpr std::string_view kMergedAsTable = "table";
inline constexpr std::string_view kMergedAsUnion = "union";

// Whether the topic was merged with compaction and has none now, or the other way round.
[[nodiscard]] inline bool has_left_merge_kind(const Values& topic, bool compacted) {
  return text_at(topic, kLinkMergedKey) == (compacted ? kMergedAsUnion : kMergedAsTable);
}

// The ConfigRecords of this type hold the notes. The resource has the topic's name, and each key is
// the id of a topic that had this name.
inline constexpr std::int8_t kDeletionResourceType = 110;

struct DeletionNote {
  std::string topic_id;
  std::int64_t number = 0;  // a later note has a higher one
  std::string term;         // that the topic was written in; empty for a mirror
  // The terms before it, with commas between.
  std::string earlier_terms = {};

  [[nodiscard]] std::string value() const {
    return std::to_string(number) + ";" + term + (earlier_terms.empty() ? "" : ";" + earlier_terms);
  }
};

[[nodiscard]] inline std::vector<DeletionNote> deletion_notes_of(const Values& resource) {
  std::vector<DeletionNote> notes;
  for (const auto& [id, value] : resource) {
    std::vector<std::string_view> fields = fields_of(value, ';');
    fields.resize(3);
    notes.push_back({.topic_id = id,
                     .number = base::parse_integer(fields[0]).value_or(0),
                     .term = std::string(fields[1]),
                     .earlier_terms = std::string(fields[2])});
  }
  return notes;
}

}  // namespace moldau::config
