#include "config/share_settings.h"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <optional>
#include <string_view>

#include "base/text.h"
#include "config/internal/known_values.h"
#include "config/letter_keys.h"
#include "config/properties.h"
#include "config/table.h"

namespace moldau::config {
namespace {

// A stored value, or nothing when there is none that parses.
template <class T>
std::optional<T> stored_share_value(Scope scope, const Values& values, std::string_view key) {
  const auto found = values.find(key);
  if (found == values.end()) return std::nullopt;
  const std::optional<Value> value = internal::known_value(scope, key, found->second);
  const T* typed = value ? std::get_if<T>(&*value) : nullptr;
  return typed == nullptr ? std::nullopt : std::optional(*typed);
}

std::int32_t share_number(const Layers& broker, std::string_view key) {
  return static_cast<std::int32_t>(internal::broker_number(broker, key).value_or(0));
}

base::Milliseconds32 share_time(const Layers& broker, std::string_view key) {
  return base::Milliseconds32(share_number(broker, key));
}

std::optional<base::Milliseconds64> group_time(const Values& own, std::string_view key) {
  const auto number = stored_share_value<std::int64_t>(Scope::kGroup, own, key).value_or(-1);
  return number < 0 ? std::nullopt : std::optional(base::Milliseconds64(number));
}

// Of share.WHAT. The controller has checked it against its own bounds, which may not be these.
std::int32_t bounded_share_number(const Layers& broker, const Values& own,
                                  const std::string& what) {
  const auto number = stored_share_value<std::int64_t>(Scope::kGroup, own, "share." + what);
  if (!number) return share_number(broker, "group.share." + what);
  return std::max(share_number(broker, "group.share.min." + what),
                  std::min(static_cast<std::int32_t>(*number),
                           share_number(broker, "group.share.max." + what)));
}

// PnDTnHnMn.nS in lower case, which the table has checked. At most a thousand years.
base::Milliseconds64 iso_duration(const std::string& text) {
  constexpr double kDay = 86'400'000;
  double total = 0;
  for (const char* at = text.c_str(); *at != '\0';) {
    const std::size_t digits = std::string_view(at).find_first_not_of("0123456789.");
    if (digits == std::string_view::npos) break;
    const char unit = at[digits];
    const double each = unit == 'd' ? kDay : unit == 'h' ? 3'600'000 : unit == 'm' ? 60'000 : 1'000;
    total += std::strtod(std::string(at, digits).c_str(), nullptr) * each;
    at += digits + 1;
  }
  return base::Milliseconds64(static_cast<std::int64_t>(std::min(total + 0.5, 365'000 * kDay)));
}

ShareOffsetReset offset_reset_of(std::string text) {
  text = base::lower(text);
  constexpr std::string_view kByDuration = "by_duration:";
  if (text == "earliest") return {.kind = ShareOffsetReset::Kind::kEarliest};
  if (!text.starts_with(kByDuration)) return {};
  return {.kind = ShareOffsetReset::Kind::kByDuration,
          .duration = iso_duration(text.substr(kByDuration.size()))};
}

}  // namespace

ShareGroupSettings resolve_share_group(const Layers& broker, const Values& own) {
  const auto text = [&](std::string_view key) {
    return stored_share_value<std::string>(Scope::kGroup, own, key).value_or("");
  };
  const auto flag = [&](std::string_view key) {
    return stored_share_value<bool>(Scope::kGroup, own, key);
  };
  ShareGroupSettings settings;
  settings.lock_duration =
      base::Milliseconds64(bounded_share_number(broker, own, "record.lock.duration.ms"));
  settings.delivery_count_limit = bounded_share_number(broker, own, "delivery.count.limit");
  settings.record_locks_max = bounded_share_number(broker, own, "partition.max.record.locks");
  settings.offset_reset = offset_reset_of(text("share.auto.offset.reset"));
  settings.read_committed = text("share.isolation.level") == "read_committed";
  settings.renews = flag("share.renew.acknowledge.enable").value_or(true);
  settings.backoff = group_time(own, "moldau.share.backoff.ms").value_or(settings.backoff);
  settings.backoff_max = group_time(own, "moldau.share.backoff.max.ms")
                             .value_or(std::max(settings.backoff_max, settings.backoff));
  settings.orders_by_key = text("moldau.share.order") == "key";
  settings.delay = share_delay_of(own);
  settings.dead_letter_topic = text(kDeadLetterTopicKey);
  settings.dead_letter_copies_record = flag(kDeadLetterCopyKey).value_or(false);
  settings.dead_letter_prefix =
      base::trim(broker.get("errors.deadletterqueue.topic.name.prefix").value_or(""));
  constexpr std::string_view kCreates = "errors.deadletterqueue.auto.create.topics.enable";
  settings.dead_letter_creates_topics =
      internal::known_value(Scope::kBroker, kCreates, broker.get(kCreates).value_or("")) ==
      Value(true);
  return settings;
}

std::optional<base::Milliseconds64> share_delay_of(const Values& own) {
  return group_time(own, "moldau.share.delay.ms");
}

std::int32_t resolve_share_sessions_max(const Layers& broker) {
  return share_number(broker, "group.share.max.share.sessions");
}

bool takes_dead_letters(const Values& topic) {
  return stored_share_value<bool>(Scope::kTopic, topic, "errors.deadletterqueue.group.enable")
      .value_or(false);
}

ShareMemberSettings resolve_share_members(const Layers& broker) {
  ShareMemberSettings settings;
  settings.session_timeout = share_time(broker, "group.share.session.timeout.ms");
  settings.session_timeout_min = share_time(broker, "group.share.min.session.timeout.ms");
  settings.session_timeout_max = share_time(broker, "group.share.max.session.timeout.ms");
  settings.heartbeat_interval = share_time(broker, "group.share.heartbeat.interval.ms");
  settings.heartbeat_interval_min = share_time(broker, "group.share.min.heartbeat.interval.ms");
  settings.heartbeat_interval_max = share_time(broker, "group.share.max.heartbeat.interval.ms");
  settings.assignment_interval = share_time(broker, "group.share.assignment.interval.ms");
  settings.assignment_interval_min = share_time(broker, "group.share.min.assignment.interval.ms");
  settings.assignment_interval_max = share_time(broker, "group.share.max.assignment.interval.ms");
  settings.initialize_retry_interval =
      share_time(broker, "group.share.initialize.retry.interval.ms");
  settings.members_max = share_number(broker, "group.share.max.size");
  return settings;
}

ShareCoordinatorSettings resolve_share_coordinator(const Layers& broker) {
  ShareCoordinatorSettings settings;
  settings.topic_partitions = share_number(broker, "share.coordinator.state.topic.num.partitions");
  settings.topic_replication_factor =
      share_number(broker, "share.coordinator.state.topic.replication.factor");
  settings.topic_min_isr = share_number(broker, "share.coordinator.state.topic.min.isr");
  settings.topic_segment_bytes =
      share_number(broker, "share.coordinator.state.topic.segment.bytes");
  settings.topic_codec = share_number(broker, "share.coordinator.state.topic.compression.codec");
  settings.load_bytes = share_number(broker, "share.coordinator.load.buffer.size");
  settings.updates_per_snapshot =
      share_number(broker, "share.coordinator.snapshot.update.records.per.snapshot");
  settings.write_timeout = share_time(broker, "share.coordinator.write.timeout.ms");
  settings.prune_interval = share_time(broker, "share.coordinator.state.topic.prune.interval.ms");
  settings.cold_snapshot_interval =
      share_time(broker, "share.coordinator.cold.partition.snapshot.interval.ms");
  return settings;
}

}  // namespace moldau::config
