#include "config/audit_topic.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "config/layers.h"

namespace moldau::config {
namespace {

constexpr base::Milliseconds64 kAuditRetentionTimeMin = std::chrono::days(1);
constexpr std::int64_t kAuditRetentionBytesMin = std::int64_t{64} << 20;
constexpr std::int32_t kAuditSegmentBytesMin = 1 << 20;
constexpr std::int32_t kAuditIndexBytesMin = 4096;

// A negative limit is none, or stands for another one.
template <class Limit>
Limit no_less_than(Limit least, Limit limit) {
  return limit < Limit(0) ? limit : std::max(limit, least);
}

// The defaults, with the settings of which no value refuses or deletes an entry.
TopicConfig harmless_part_of(const TopicConfig& asked) {
  TopicConfig topic;
  const auto take = [&](auto... fields) { ((topic.*fields = asked.*fields), ...); };
  using T = TopicConfig;
  take(&T::segment_time, &T::segment_jitter, &T::index_interval_bytes, &T::preallocate,
       &T::flush_messages, &T::flush_interval, &T::file_delete_delay, &T::producer_id_expiration);
  take(&T::compression_type, &T::gzip_level, &T::lz4_level, &T::zstd_level, &T::timestamp_type);
  take(&T::unclean_leader_election, &T::min_insync_replicas, &T::min_insync_replicas_set,
       &T::leader_throttled_replicas, &T::follower_throttled_replicas);
  take(&T::cleanup_delete, &T::fork_epoch, &T::inherited_epoch, &T::unreadable_key, &T::protection);
  // They have no effect without compaction and schemas.
  take(&T::delete_retention, &T::min_compaction_lag, &T::max_compaction_lag,
       &T::min_cleanable_dirty_ratio, &T::subject_naming);
  // The controller keeps the tier on.
  take(&T::remote_storage, &T::remote_copy_disabled, &T::remote_delete_on_disable,
       &T::remote_copy_lag_time, &T::remote_copy_lag_bytes);
  return topic;
}

}  // namespace

Values audit_topic_settings() {
  return {{"cleanup.policy", "delete"},
          {"retention.ms", "31536000000"},
          {"retention.bytes", "4294967296"},
          {"segment.bytes", "134217728"},
          {"max.message.bytes", "1048588"}};
}

// Whatever deletes records reads the result. It begins from the defaults, so a setting that nobody
// has judged here has no effect on the trail.
TopicConfig within_audit_bounds(TopicConfig topic) {
  const TopicConfig asked = std::exchange(topic, harmless_part_of(topic));
  topic.decompressed_message_bytes_max =
      std::max(asked.decompressed_message_bytes_max, topic.message_bytes_max);
  topic.message_bytes_max = std::max(asked.message_bytes_max, topic.message_bytes_max);
  topic.segment_bytes = std::max(asked.segment_bytes, kAuditSegmentBytesMin);
  topic.segment_index_bytes = std::max(asked.segment_index_bytes, kAuditIndexBytesMin);
  // An entry may have waited for long, or come from a node whose clock is wrong.
  topic.timestamp_before_max = base::Milliseconds64::max();
  topic.timestamp_after_max = base::Milliseconds64::max();
  topic.retention_time = no_less_than(kAuditRetentionTimeMin, asked.retention_time);
  topic.retention_bytes = no_less_than(kAuditRetentionBytesMin, asked.retention_bytes);
  topic.local_retention_time = no_less_than(kAuditRetentionTimeMin, asked.local_retention_time);
  topic.local_retention_bytes = no_less_than(kAuditRetentionBytesMin, asked.local_retention_bytes);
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
        "timestamp, and keeps at least 1 day and 64 MiB, also on the disks.");
  }
  return {};
}

}  // namespace moldau::config
