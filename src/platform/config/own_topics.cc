#include "config/own_topics.h"

#include <utility>

#include "base/text.h"
#include "config/layers.h"

namespace moldau::config {
namespace {

Values needed_settings(OwnRecords records) {
  switch (records) {
    case OwnRecords::kCompacted:
      return {{"cleanup.policy", "compact"}};
    case OwnRecords::kPruned:
      return {{"cleanup.policy", "delete"}, {"retention.ms", "-1"}, {"retention.bytes", "-1"}};
    case OwnRecords::kAuditTrail:
      break;
  }
  return {};
}

std::string listed_settings(const Values& values) {
  return base::join(values, ", ", [](const auto& each) { return each.first + "=" + each.second; });
}

// A coordinator loads only what is on the disk, so no tier may take that over.
bool is_harmful(OwnRecords records, const std::string& key, const std::string& value) {
  Values alone = needed_settings(records);
  alone[key] = value;
  const TopicConfig topic = resolve_topic(Layers(), alone);
  return topic.remote_storage || within_bounds(records, topic) != topic;
}

}  // namespace

TopicConfig within_bounds(OwnRecords records, TopicConfig topic) {
  if (records == OwnRecords::kAuditTrail) return within_audit_bounds(std::move(topic));
  topic.link = {};
  if (topic.remote_storage) {
    topic.local_retention_time = base::Milliseconds64(-1);
    topic.local_retention_bytes = -1;
  }
  const bool cleans = topic.cleanup_compact || topic.cleanup_delete;
  topic.cleanup_compact = cleans && records == OwnRecords::kCompacted;
  topic.cleanup_delete = cleans && records == OwnRecords::kPruned;
  if (records == OwnRecords::kPruned) {
    topic.retention_time = base::Milliseconds64(-1);
    topic.retention_bytes = -1;
  }
  return topic;
}

void add_needed_settings(OwnRecords records, Values& values) {
  values.merge(needed_settings(records));
}

std::expected<void, std::string> check_own_topic(const OwnTopic& topic, const Values& next,
                                                 const Values& before) {
  if (topic.records == OwnRecords::kAuditTrail) return check_audit_topic(next, before);
  const Values needed = needed_settings(topic.records);
  const auto refuse = [&](const std::string& change) {
    return std::unexpected(change + " could delete " + std::string(topic.content) + ". " +
                           std::string(topic.name) + " needs " + listed_settings(needed) +
                           ", and is neither tiered nor linked.");
  };
  for (const auto& [key, value] : next) {
    const auto stored = before.find(key);
    if (stored != before.end() && stored->second == value) continue;
    if (is_harmful(topic.records, key, value)) return refuse(key + "=" + value);
  }
  for (const auto& [key, value] : before) {
    if (needed.contains(key) && !next.contains(key) && !is_harmful(topic.records, key, value)) {
      return refuse("Removing " + key);
    }
  }
  return {};
}

}  // namespace moldau::config
