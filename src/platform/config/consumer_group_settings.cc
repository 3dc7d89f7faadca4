// Reads and checks group.consumer.* and group.streams.*, and checks the keys of share groups.
// Source: GroupCoordinatorConfig.java (4.4).
#include "config/consumer_group_settings.h"

#include <algorithm>
#include <cctype>
#include <string_view>

#include "base/text.h"
#include "config/internal/values_reader.h"

namespace moldau::config::internal {
namespace {

std::string with_value(ValuesReader& values, const std::string& key) {
  return key + " (" + std::to_string(values.int64(key)) + ")";
}

void check_at_least(ValuesReader& values, const std::string& key, const std::string& lowest) {
  if (!values.is_good(key) || !values.is_good(lowest)) return;
  values.require(
      values.int64(key) >= values.int64(lowest), key,
      with_value(values, key) + " must be greater than or equal to " + with_value(values, lowest));
}

void check_at_most(ValuesReader& values, const std::string& key, const std::string& highest) {
  if (!values.is_good(key) || !values.is_good(highest)) return;
  values.require(
      values.int64(key) <= values.int64(highest), key,
      with_value(values, key) + " must be less than or equal to " + with_value(values, highest));
}

void check_heartbeat(ValuesReader& values, const std::string& prefix) {
  const std::string heartbeat = prefix + "heartbeat.interval.ms";
  const std::string session = prefix + "session.timeout.ms";
  if (!values.is_good(heartbeat) || !values.is_good(session)) return;
  values.require(
      values.int64(heartbeat) < values.int64(session), heartbeat,
      with_value(values, heartbeat) + " must be less than " + with_value(values, session));
}

// `prefix` is "group.consumer." or "group.streams.".
void check_group_times(ValuesReader& values, const std::string& prefix) {
  for (const char* what :
       {"session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms"}) {
    check_at_least(values, prefix + what, prefix + "min." + what);
    check_at_most(values, prefix + what, prefix + "max." + what);
  }
  check_heartbeat(values, prefix);
}

// Kafka also takes the names of Java classes. Those of its own two mean the same here; a file that
// names others still starts the node, which offers the rest.
std::vector<std::string> built_in_assignors(const std::vector<std::string>& names) {
  constexpr std::string_view kPackage = "org.apache.kafka.coordinator.group.assignor.";
  std::vector<std::string> served;
  for (std::string_view name : names) {
    if (name.starts_with(kPackage)) name.remove_prefix(kPackage.size());
    if (name == "uniform" || name == "UniformAssignor") served.emplace_back("uniform");
    if (name == "range" || name == "RangeAssignor") served.emplace_back("range");
  }
  if (served.empty()) served = {"uniform", "range"};
  return served;
}

bool has_word(const std::vector<std::string>& words, std::string_view lower_case) {
  return std::ranges::any_of(
      words, [&](const std::string& word) { return base::same_in_any_case(word, lower_case); });
}

}  // namespace

void read_consumer_groups(ValuesReader& values, ConsumerGroupSettings& groups) {
  groups.session_timeout = values.milliseconds("group.consumer.session.timeout.ms");
  groups.session_timeout_min = values.milliseconds("group.consumer.min.session.timeout.ms");
  groups.session_timeout_max = values.milliseconds("group.consumer.max.session.timeout.ms");
  groups.heartbeat_interval = values.milliseconds("group.consumer.heartbeat.interval.ms");
  groups.heartbeat_interval_min = values.milliseconds("group.consumer.min.heartbeat.interval.ms");
  groups.heartbeat_interval_max = values.milliseconds("group.consumer.max.heartbeat.interval.ms");
  groups.assignment_interval = values.milliseconds("group.consumer.assignment.interval.ms");
  groups.assignment_interval_min = values.milliseconds("group.consumer.min.assignment.interval.ms");
  groups.assignment_interval_max = values.milliseconds("group.consumer.max.assignment.interval.ms");
  groups.regex_refresh = values.milliseconds("group.consumer.regex.refresh.interval.ms");
  groups.members_max = values.int32("group.consumer.max.size");
  groups.assignors = built_in_assignors(values.list("group.consumer.assignors"));
  groups.enabled = has_word(values.list("group.coordinator.rebalance.protocols"), "consumer");
  const std::vector<std::string> policy{values.text("group.consumer.migration.policy")};
  groups.upgrades = has_word(policy, "bidirectional") || has_word(policy, "upgrade");
  groups.downgrades = has_word(policy, "bidirectional") || has_word(policy, "downgrade");
  check_group_times(values, "group.consumer.");
}

void read_streams_groups(ValuesReader& values, StreamsGroupSettings& groups) {
  groups.session_timeout = values.milliseconds("group.streams.session.timeout.ms");
  groups.session_timeout_min = values.milliseconds("group.streams.min.session.timeout.ms");
  groups.session_timeout_max = values.milliseconds("group.streams.max.session.timeout.ms");
  groups.heartbeat_interval = values.milliseconds("group.streams.heartbeat.interval.ms");
  groups.heartbeat_interval_min = values.milliseconds("group.streams.min.heartbeat.interval.ms");
  groups.heartbeat_interval_max = values.milliseconds("group.streams.max.heartbeat.interval.ms");
  groups.assignment_interval = values.milliseconds("group.streams.assignment.interval.ms");
  groups.assignment_interval_min = values.milliseconds("group.streams.min.assignment.interval.ms");
  groups.assignment_interval_max = values.milliseconds("group.streams.max.assignment.interval.ms");
  groups.task_offset_interval = values.milliseconds("group.streams.task.offset.interval.ms");
  groups.task_offset_interval_min =
      values.milliseconds("group.streams.min.task.offset.interval.ms");
  groups.initial_delay = values.milliseconds("group.streams.initial.rebalance.delay.ms");
  groups.members_max = values.int32("group.streams.max.size");
  groups.standbys = values.int32("group.streams.num.standby.replicas");
  groups.standbys_max = values.int32("group.streams.max.standby.replicas");
  groups.acceptable_recovery_lag = values.int64("group.streams.acceptable.recovery.lag");
  groups.rack_tags = join_list(values.list("group.streams.rack.aware.assignment.tags"));
  groups.enabled = has_word(values.list("group.coordinator.rebalance.protocols"), "streams");
  check_group_times(values, "group.streams.");
  check_at_least(values, "group.streams.task.offset.interval.ms",
                 "group.streams.min.task.offset.interval.ms");
  check_at_most(values, "group.streams.num.standby.replicas", "group.streams.max.standby.replicas");
}

// Unlike Kafka it takes a value outside the bounds, which apply only to a group's own values.
void check_share_groups(ValuesReader& values) {
  check_heartbeat(values, "group.share.");
  const auto within = [&values](const std::string& key, std::int64_t min, std::int64_t max) {
    if (!values.is_good(key)) return;
    values.require(values.int64(key) >= min && values.int64(key) <= max, key,
                   with_value(values, key) + " must be from " + std::to_string(min) + " to " +
                       std::to_string(max));
  };
  within("share.coordinator.state.topic.segment.bytes", 1 << 20, INT32_MAX);
  within("share.coordinator.state.topic.compression.codec", 0, 4);
}

}  // namespace moldau::config::internal
