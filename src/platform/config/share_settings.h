// The settings of share groups, read from the layers and from a group's own values. Reading costs
// microseconds: keep the result until the metadata changes. Source: ShareGroupConfig.java,
// GroupCoordinatorConfig.java, GroupConfig.java, ShareCoordinatorConfig.java (4.4).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/time.h"
#include "config/layers.h"
#include "config/value.h"

namespace moldau::config {

struct ShareOffsetReset {
  enum class Kind : std::uint8_t { kLatest, kEarliest, kByDuration };
  Kind kind = Kind::kLatest;
  base::Milliseconds64 duration{0};  // for kByDuration, how far before the present to start

  friend bool operator==(const ShareOffsetReset&, const ShareOffsetReset&) = default;
};

// The settings in force for one share group. Each is the group's own value, brought within the
// broker's bounds, or else the broker's value.
struct ShareGroupSettings {
  base::Milliseconds64 lock_duration{0};
  std::int32_t delivery_count_limit = 0;
  std::int32_t record_locks_max = 0;  // for each partition
  ShareOffsetReset offset_reset;
  bool read_committed = false;
  bool renews = true;

  base::Milliseconds64 backoff{0};  // after the first failed delivery
  base::Milliseconds64 backoff_max{300'000};
  bool orders_by_key = false;
  std::optional<base::Milliseconds64> delay;  // after a record's timestamp

  std::string dead_letter_topic;  // empty for none
  bool dead_letter_copies_record = false;
  // Who set each dead-letter setting, by key. The caller fills this in from the same metadata
  // image.
  Values dead_letter_authors;
  std::string dead_letter_prefix;  // This field and the next come from the broker's settings.
  bool dead_letter_creates_topics = false;

  friend bool operator==(const ShareGroupSettings&, const ShareGroupSettings&) = default;
};

// Returns the settings of a group whose stored values are `own`. A value that does not parse counts
// as not set.
[[nodiscard]] ShareGroupSettings resolve_share_group(const Layers& broker, const Values& own);
// Returns ShareGroupSettings::delay alone.
[[nodiscard]] std::optional<base::Milliseconds64> share_delay_of(const Values& own);
// Returns the value of group.share.max.share.sessions.
[[nodiscard]] std::int32_t resolve_share_sessions_max(const Layers& broker);
// Reports whether a topic's stored values turn on errors.deadletterqueue.group.enable.
[[nodiscard]] bool takes_dead_letters(const Values& topic);

// The group coordinator's settings for share groups. A group may override the first three fields,
// within the bounds that the _min and _max fields set.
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
  std::int32_t load_bytes = 0;  // how much of the topic is read at a time while it is loaded
  std::int32_t updates_per_snapshot = 0;
  base::Milliseconds64 write_timeout{0};
  base::Milliseconds64 prune_interval{0};
  base::Milliseconds64 cold_snapshot_interval{0};
};

[[nodiscard]] ShareCoordinatorSettings resolve_share_coordinator(const Layers& broker);

}  // namespace moldau::config
