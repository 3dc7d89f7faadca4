#include "links/gaps.h"

#include <algorithm>
#include <utility>

namespace moldau::links {

bool is_repartition_topic(std::string_view topic) {
  // Foreign-key joins have names of their own.
  return topic.ends_with("-repartition") || topic.ends_with("-subscription-registration-topic") ||
         topic.ends_with("-subscription-response-topic") ||
         (topic.ends_with("-topic") && topic.contains("-KTABLE-FK-JOIN-SUBSCRIPTION-"));
}

bool is_application_of(std::string_view topic, const base::GroupId& group) {
  return topic.starts_with(group.value() + "-");
}

bool reads_purged_records(const TopicCut& cut, std::string_view topic, std::size_t partition,
                          base::Offset purged_upto) {
  return purged_upto > base::Offset(0) && std::ranges::any_of(cut.offsets, [&](const auto& one) {
           const auto& [group, index] = one.first;
           return std::cmp_equal(index.value(), partition) && one.second.offset < purged_upto &&
                  is_application_of(topic, group);
         });
}

bool has_expired(const ExpiryFacts& facts) {
  if (facts.retention_bytes >= 0 && facts.source_bytes >= facts.retention_bytes) return true;
  if (facts.retention_ms < 0) return false;
  // A source does not tell why it has deleted a range. Its retention is the cause only if the link
  // was behind for that long.
  return facts.first_age_ms > facts.retention_ms ||
         (facts.source_retention_ms >= facts.retention_ms &&
          facts.behind_ms > facts.source_retention_ms);
}

}  // namespace moldau::links
