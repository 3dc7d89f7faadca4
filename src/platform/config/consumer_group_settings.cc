// Reads and checks group.consumer.* and group.streams.*. Source: GroupCoordinatorConfig.java (4.4).
#include "config/consumer_group_settings.h"

#include <algorithm>
#include <cctype>
#include <string_view>

#include "base/text.h"
#include "config/internal/values_reader.h"

namespace moldau::config::internal {
namespace {

void check_consumer_bounds(ValuesReader& values, const std::string& what) {
  const std::string key = "group.consumer." + what;
  const std::string lowest = "group.consumer.min." + what;
  const std::string highest = "group.consumer.max." + what;
  if (!values.is_good(key) || !values.is_good(lowest) || !values.is_good(highest)) return;
  const auto said = [&](const std::string& name) {
    return name + " (" + std::to_string(values.int64(name)) + ")";
  };
  values.require(values.int64(key) >= values.int64(lowest), key,
                 said(key) + " must be greater than or equal to " + said(lowest));
  values.require(values.int64(key) <= values.int64(highest), key,
                 said(key) + " must be less than or equal to " + said(highest));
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

  for (const char* what :
       {"session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms"}) {
    check_consumer_bounds(values, what);
  }
  const std::string heartbeat = "group.consumer.heartbeat.interval.ms";
  const std::string session = "group.consumer.session.timeout.ms";
  if (!values.is_good(heartbeat) || !values.is_good(session)) return;
  values.require(groups.heartbeat_interval < groups.session_timeout, heartbeat,
                 heartbeat + " (" + std::to_string(groups.heartbeat_interval.count()) +
                     ") must be less than " + session + " (" +
                     std::to_string(groups.session_timeout.count()) + ")");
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
}

}  // namespace moldau::config::internal
