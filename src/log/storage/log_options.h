// What a log needs to know of its topic's and broker's configuration, as values; whoever owns the
// topic's config fills it in and hands it over again when the config changes (Log::set_options).
// Sizes are bytes; -1 means no limit where Kafka's does. Value types; any loop.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/ids.h"
#include "base/time.h"
#include "config/topic_config.h"
#include "logstate/fork_epochs.h"
#include "logstate/leader_epoch_cache.h"

namespace moldau::storage {

class RetentionJudge;
class TombstoneJudge;

// moldau.log.sync: what "durable" means for a log.
enum class LogSync : std::uint8_t {
  kAck,  // on disk before it counts
  kOs,   // in the page cache, as Apache Kafka
};

// A time that does not count for retention.ms. `until` has its default while it lasts.
struct RetentionPause {
  base::Timestamp from{INT64_MAX};
  base::Timestamp until{INT64_MAX};

  // The retention with the pause added, until a whole retention has passed since its end.
  [[nodiscard]] std::int64_t extend(base::Milliseconds64 retention, base::Timestamp now) const;

  friend bool operator==(const RetentionPause&, const RetentionPause&) = default;
};

struct LogOptions {
  std::int32_t segment_bytes = 1 << 30;
  base::Milliseconds64 segment_time{
      604'800'000};  // the smaller of segment.ms and compaction's bound
  base::Milliseconds64 segment_jitter{0};
  std::int32_t index_interval_bytes = 4096;
  std::int32_t segment_index_bytes = 10 << 20;
  // This replica does not lead, or does not know yet. It has no retention of its own, and compacts
  // no further than its leader has (Log::set_compaction_limits).
  bool follows = false;
  bool cleanup_delete = true;
  bool cleanup_compact = false;
  bool compaction_suspended = false;  // the log may have a compacted one's gaps, and gets no more
  bool is_protected = false;          // by a hold, or by any minimum
  // Compaction touches no segment with a younger record, not even one that it has been through.
  base::Milliseconds64 protected_age{0};
  double min_dirty_ratio = 0.5;
  base::Milliseconds64 min_compaction_lag{0};
  base::Milliseconds64 max_compaction_lag{INT64_MAX};
  base::Milliseconds64 delete_retention{86'400'000};  // of tombstones
  base::Offset tombstones_kept_from{INT64_MAX};       // other regions may still need those
  TombstoneJudge* tombstone_judge = nullptr;          // of the log's loop; null if nobody is asked
  // Of a mirror: a failover undoes the commits from `cut_end` on, so their records are not stable.
  // None of those records lies below `cut_stable`.
  base::Offset cut_end{INT64_MAX};
  base::Offset cut_stable{0};
  RetentionPause retention_pause;  // a failover sends the jobs that read the log back to the cut
  const RetentionJudge* retention_judge = nullptr;  // as tombstone_judge
  std::int64_t retention_bytes = -1;
  base::Milliseconds64 retention_time{604'800'000};
  base::Milliseconds64 file_delete_delay{60'000};
  base::Milliseconds64 producer_id_expiration{86'400'000};
  LogSync sync = LogSync::kAck;
  // Only with kOs: after so many records, or so long after a write, a log is synced all the same.
  std::int64_t flush_messages = INT64_MAX;
  base::Milliseconds64 flush_interval{INT64_MAX};
  bool preallocate = false;  // a segment takes its whole size when it is begun
  // Offset indexes stay in memory once they were needed: readers come at any offset.
  bool pins_indexes = false;
  logstate::ForkEpochs fork{};
  logstate::EpochEntry promotion{};  // where this cluster took the log over from another writer
  // See tier_access.h. The local limits have -2 resolved.
  bool tiered = false;
  bool tier_copy_disabled = false;
  // A restore may go back so far, to a cut. If the log has commits, compaction stays behind that.
  base::Milliseconds64 backup_cut_age{0};
  std::int64_t local_retention_bytes = -1;
  base::Milliseconds64 local_retention_time{-1};

  friend bool operator==(const LogOptions&, const LogOptions&) = default;
};

[[nodiscard]] LogOptions log_options(const config::ProtectedConfig& topic, LogSync sync);

}  // namespace moldau::storage
