#include "config/audit_topic.h"

#include <algorithm>
#include <chrono>

#include "config/layers.h"

namespace moldau::config {
namespace {

constexpr base::Milliseconds64 kAuditRetentionTimeMin = std::chrono::days(1);
constexpr std::int64_t kAuditRetentionBytesMin = std::int64_t{64} << 20;
constexpr std::int32_t kAuditSegmentBytesMin = 1 << 20;
constexpr std::int32_t kAuditIndexBytesMin = 4096;

}  // namespace

Values audit_topic_settings() {
  return {{"cleanup.policy", "delete"},
          {"retention.ms", "31536000000"},
          {"retention.bytes", "4294967296"},
          {"segment.bytes", "134217728"},
          {"max.message.bytes", "1048588"}};
}

TopicConfig within_audit_bounds(TopicConfig topic) {
  const TopicConfig defaults;
  topic.cleanup_compact = false;  // Entries have no key.
  topic.lookup = false;
  topic.link = {};
  topic.key_schema = topic.value_schema = SchemaDemand::kNone;
  topic.message_bytes_max = std::max(topic.message_bytes_max, defaults.message_bytes_max);
  topic.decompressed_message_bytes_max =
      std::max(topic.decompressed_message_bytes_max, defaults.message_bytes_max);
  topic.segment_bytes = std::max(topic.segment_bytes, kAuditSegmentBytesMin);
  topic.segment_index_bytes = std::max(topic.segment_index_bytes, kAuditIndexBytesMin);
  // An entry may have waited for long, or come from a node whose clock is wrong.
  topic.timestamp_before_max = base::Milliseconds64::max();
  topic.timestamp_after_max = base::Milliseconds64::max();
  if (topic.retention_time.count() >= 0) {
    topic.retention_time = std::max(topic.retention_time, kAuditRetentionTimeMin);
  }
  if (topic.retention_bytes >= 0) {
    topic.retention_bytes = std::max(topic.retention_bytes, kAuditRetentionBytesMin);
  }
  return topic;
}

std::expected<void, std::string> check_audit_topic(const Values& next, const Values& before) {
  for (const auto& [key, value] : next) {
    const auto stored = before.find(key);
    if (stored != before.end() && stored->second == value) continue;
    // With this one default changed, all defaults are within the bounds.
    Values alone{{"message.timestamp.after.max.ms", "9223372036854775807"}};
    alone[key] = value;
    const TopicConfig topic = resolve_topic(Layers(), alone);
    if (within_audit_bounds(topic) == topic) continue;
    return std::unexpected(
        key + "=" + value + " could stop or erase the audit trail. " + std::string(kAuditTopic) +
        " is neither compacted nor linked, demands no schema, takes batches of 1 MiB with any "
        "timestamp, and keeps at least 1 day and 64 MiB.");
  }
  return {};
}

}  // namespace moldau::config
