#include "storage/log_options.h"

#include <algorithm>

#include "config/tier_settings.h"

namespace moldau::storage {

std::int64_t RetentionPause::extend(base::Milliseconds64 retention, base::Timestamp now) const {
  const std::int64_t ms = retention.count();
  const base::Timestamp end = std::min(now, until);
  if (ms < 0 || from < base::Timestamp(0) || end <= from || now - end > ms) return ms;
  return ms + std::min<std::int64_t>(end - from, INT64_MAX - ms);
}

LogOptions log_options(const config::ProtectedConfig& topic, LogSync sync) {
  const bool suspended = !topic.unreadable_key.empty();
  return {.segment_bytes = topic.segment_bytes,
          .segment_time = topic.segment_time_max(),
          .segment_jitter = topic.segment_jitter,
          .index_interval_bytes = topic.index_interval_bytes,
          .segment_index_bytes = topic.segment_index_bytes,
          .cleanup_delete = topic.cleanup_delete && !suspended,
          .cleanup_compact = topic.cleanup_compact || suspended,
          .compaction_suspended = suspended,
          .is_protected = topic.protection.is_protected(),
          .protected_age = topic.protection.protected_age(),
          .min_dirty_ratio = topic.min_cleanable_dirty_ratio,
          .min_compaction_lag = topic.min_compaction_lag,
          .max_compaction_lag = topic.max_compaction_lag,
          .delete_retention = topic.delete_retention,
          .retention_bytes = topic.retention_bytes,
          .retention_time = topic.retention_time,
          .file_delete_delay = topic.file_delete_delay,
          .producer_id_expiration = topic.producer_id_expiration,
          .sync = sync,
          .flush_messages = topic.flush_messages,
          .flush_interval = topic.flush_interval,
          .preallocate = topic.preallocate,
          .pins_indexes = topic.lookup,
          .fork = {.first_own = base::LeaderEpoch(topic.fork_epoch),
                   .inherited = base::LeaderEpoch(topic.inherited_epoch)},
          .tiered = config::is_tiered({}, topic, false),
          .tier_copy_disabled = topic.remote_copy_disabled,
          .local_retention_bytes = config::local_bytes_of(topic),
          .local_retention_time = config::local_time_of(topic)};
}

}  // namespace moldau::storage
