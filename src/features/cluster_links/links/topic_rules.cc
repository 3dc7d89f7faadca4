#include "links/topic_rules.h"

#include <string>

#include "config/lineage_settings.h"
#include "config/link_settings.h"
#include "config/topic_config.h"

namespace moldau::links {

std::optional<metadata::TopicError> check_link_keys(const metadata::TopicProposal& change) {
  if (change.author != metadata::TopicProposal::Author::kClient) return std::nullopt;
  const config::Values& before = change.before.settings;
  const config::Values& next = change.after.settings;
  for (const config::Values* values : {&next, &before}) {
    for (const auto& [key, value] : *values) {
      if (!config::is_link_key(key) || config::text_at(next, key) == config::text_at(before, key)) {
        continue;
      }
      return metadata::TopicError{
          .code = wire::ErrorCode::kInvalidConfig,
          .message = key + " is kept by the links of the cluster; change it with moldau link."};
    }
  }
  return std::nullopt;
}

std::optional<metadata::TopicError> check_merge_kind(const metadata::TopicProposal& change) {
  const config::Values& before = change.before.settings;
  if (!config::topic_link_of(before).has_peers) return std::nullopt;
  const bool compacted =
      config::resolve_topic(change.layers, change.after.settings).cleanup_compact;
  if (!config::has_left_merge_kind(before, compacted) ||
      compacted == config::resolve_topic(change.layers, before).cleanup_compact) {
    return std::nullopt;
  }
  return metadata::TopicError{
      .code = wire::ErrorCode::kInvalidConfig,
      .message = "The topic " + std::string(change.name) + " is merged with other regions " +
                 (compacted ? "without compaction. Each region has its records in another "
                              "order, so compaction would keep different values."
                            : "as a table. Without compaction its records would be merged "
                              "again.") +
                 " Create a new topic with that cleanup.policy in each region, merge it, and "
                 "copy the records into it in one region."};
}

}  // namespace moldau::links
