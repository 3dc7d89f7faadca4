// The settings that hold a linked topic's lineage, which is its history of promotions, and the
// controller's notes about linked topics that were deleted. A term is the time in which one cluster
// accepts writes for the topic. The names and texts are frozen. Values; any loop.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/number_text.h"
#include "config/link_settings.h"

namespace moldau::config {

// Holds the topic's terms, in the text format of link_state/promotion_history.h.
inline constexpr std::string_view kLineageTermsKey = "moldau.link.lineage.terms";
// Holds the ids of the topics that a mirror topic's records pass through, from its direct source to
// the topic that producers write.
inline constexpr std::string_view kLineageChainKey = "moldau.link.lineage.chain";
// Holds the term for which the topic last truncated divergent records. Mirrors of the topic may
// have those records too.
inline constexpr std::string_view kLineageRewoundKey = "moldau.link.lineage.rewound";
// Holds how far the log had merged the records of other regions when its last term began.
inline constexpr std::string_view kLineageImportedKey = "moldau.link.lineage.imported";
// Holds how far the records of former writers have been merged from the topics that succeeded them.
inline constexpr std::string_view kLineageClaimedKey = "moldau.link.lineage.claimed";

// The values of moldau.link.merged, for a topic that was merged with and without compaction.
// Releases before 0.4.0 store "true" for both.
inline constexpr std::string_view kMergedAsTable = "table";
inline constexpr std::string_view kMergedAsUnion = "union";

// Reports whether the topic was merged with compaction and has none now, or the other way round.
[[nodiscard]] inline bool has_left_merge_kind(const Values& topic, bool compacted) {
  return text_at(topic, kLinkMergedKey) == (compacted ? kMergedAsUnion : kMergedAsTable);
}

// ConfigRecords of this resource type hold the DeletionNotes. The resource has the topic's name,
// and each key is the id of a deleted topic that had this name.
inline constexpr std::int8_t kDeletionResourceType = 110;

struct DeletionNote {
  std::string topic_id;
  std::int64_t number = 0;  // a later note has a higher number
  std::string term;         // the term in which the topic was written; empty for a mirror topic
  // The terms before `term`, separated by commas.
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
