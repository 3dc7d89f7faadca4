// The settings of share groups, read from the layers and from a group's own values. Reading costs
// microseconds: keep the result until the metadata changes. Source: ShareGroupConfig.java,
// GroupCoordinatorConfig.java, GroupConfig.java, ShareCoordinatorConfig.java (4.4).
#pragma once

#include <cstdint>
#include <string>

#include "base/time.h"
#include "config/layers.h"
#include "config/value.h"

namespace moldau::config {

struct ShareOffsetReset {
  enum class Kind : std::uint8_t { kLatest, kEarliest, kByDuration };
  Kind kind = Kind::kLatest;
  base::Milliseconds64 duration{0};  // before now

  friend bool operator==(const ShareOffsetReset&, const ShareOffsetReset&) = default;
};

// What holds for one group: its own value, brought within the broker's bounds, or the broker's.
struct ShareGroupSettings {
  base::Milliseconds64 lock_duration{0};
  std::int32_t delivery_count_limit = 0;
  std::int32_t record_locks_max = 0;  // of one partition
  ShareOffsetReset offset_reset;
  bool read_committed = false;
  bool renews = true;

  std::string dead_letter_topic;  // empty for none
  bool dead_letter_copies_record = false;
  Values dead_letter_authors;      // by key; the caller adds them from the same image
  std::string dead_letter_prefix;  // this and the next are the broker's
  bool dead_letter_creates_topics = false;

  friend bool operator==(const ShareGroupSettings&, const ShareGroupSettings&) = default;
};

// `own` are the stored values of the group. One that does not parse counts as not set.
[[nodiscard]] ShareGroupSettings resolve_share_group(const Layers& broker, const Values& own);
// group.share.max.share.sessions
[[nodiscard]] std::int32_t resolve_share_sessions_max(const Layers& broker);
// errors.deadletterqueue.group.enable among the stored values of a topic.
[[nodiscard]] bool takes_dead_letters(const Values& topic);

// For the group coordinator. A group may have its own value of the first three, within the bounds.
struct ShareMemberSettings {
  base::Milliseconds32 session_timeout{0};
  base::Milliseconds32 heartbeat_interval{0};
  base::Milliseconds32 assignment_interval{0};
  base::Milliseconds32 session_timeout_min{0};
  base::Milliseconds32 session_timeout_max{0};
  base::Milliseconds32 heartbeat_interval_min{0};
  base::Milliseconds32 heartbeat_interval_max{0};
  base::Milliseconds32 assignment_interval_min{0};
  base::Milliseconds32 assignment_interval_max{0};
  base::Milliseconds32 initialize_retry_interval{0};
  std::int32_t members_max = 0;
};

[[nodiscard]] ShareMemberSettings resolve_share_members(const Layers& broker);

struct ShareCoordinatorSettings {
  std::int32_t topic_partitions = 0;
  std::int32_t topic_replication_factor = 0;
  std::int32_t topic_min_isr = 0;
  std::int32_t topic_segment_bytes = 0;
  std::int32_t topic_codec = 0;
  std::int32_t load_bytes = 0;  // read at a time
  std::int32_t updates_per_snapshot = 0;
  base::Milliseconds64 write_timeout{0};
  base::Milliseconds64 prune_interval{0};
  base::Milliseconds64 cold_snapshot_interval{0};
};

[[nodiscard]] ShareCoordinatorSettings resolve_share_coordinator(const Layers& broker);

}  // namespace moldau::config
