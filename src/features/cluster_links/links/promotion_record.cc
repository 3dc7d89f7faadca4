// Notes and tells how a topic was promoted, and adds the manager's notes to a topic's description.
#include "links/promotion_record.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "base/text.h"
#include "links/succession.h"
#include "wire/chained_mirror.h"
#include "wire/link_remarks.h"

namespace moldau::links {
namespace {

using DescribedTopic = wire::DescribeLinksResponse::Topic;

// A healthy mirror under load is always a little behind.
constexpr std::int64_t kUpstreamLagMaxMs = 10'000;

void tell_record(DescribedTopic& told, const LocalTopic& topic) {
  const std::optional<Promotion>& promotion = topic.stored().history.promotion;
  if (!promotion || promotion->term != topic.stored().history.parent) return;
  told.promoted_by = promotion->command;
  if (told.promoted_by != std::to_underlying(wire::LinkCommand::kSwitchover)) return;
  told.groups_left_count = promotion->groups_left;
  told.saw_all_groups = promotion->saw_all_groups;
  if (promotion->damaged.value() >= 0) told.damaged_partition = promotion->damaged;
}

// Apache Kafka cannot be fenced, so a producer that was forgotten goes on there unnoticed.
void tell_late_records(DescribedTopic& told) {
  for (const auto& partition : told.partitions) {
    if (partition.position < base::Offset(0)) continue;
    told.late_records += std::max<std::int64_t>(partition.source_end - partition.position, 0);
  }
  for (const base::Offset end : told.missing_ends) {
    told.late_records += std::max<std::int64_t>(end.value(), 0);
  }
  if (told.late_records == 0) return;
  told.lag_records = told.late_records;
  told.problem =
      "The source has " + base::counted(told.late_records, "record that is", "records that are") +
      " not here, and the link no longer copies the topic. Stop the producers there, and write " +
      base::plural(told.late_records, "that record", "those records") + " here.";
}

}  // namespace

base::PartitionIndex first_damaged(const Reports& reports, const LocalTopic& topic) {
  for (std::size_t i = 0; i < topic.partitions(); ++i) {
    const PartitionReport* report = reports.of(topic, i);
    if (report != nullptr && report->damaged) return report->partition;
  }
  return base::PartitionIndex(-1);
}

void record_promotion(Change& change, const LocalTopic& topic, wire::LinkCommand command,
                      std::size_t groups_left, base::PartitionIndex damaged, bool saw_all_groups) {
  TopicState next = topic.stored();
  next.history.promotion = {.command = std::to_underlying(command),
                            .term = topic.term(),
                            .groups_left = static_cast<std::int32_t>(groups_left),
                            .damaged = damaged,
                            .saw_all_groups = saw_all_groups};
  // Release 0.13.0 may have left it there when a copy failed back.
  std::erase(next.history.spared, topic.term());
  next.history.trim = {};
  next.history.tails.clear();
  topic.write(change, next);
}

void describe_promotion(DescribedTopic& told, const LocalTopic& topic, const TopicNote* note,
                        const Offsets* fresh_ends) {
  told.step = topic.step();
  const bool promoted = told.state == wire::link_word::kPromoted;
  const Offsets* ends = fresh_ends == nullptr && note != nullptr ? &note->source_ends : fresh_ends;
  for (std::size_t i = topic.partitions(); ends != nullptr && i < ends->size(); ++i) {
    told.missing_ends.push_back((*ends)[i]);
  }
  if (note != nullptr) {
    told.source_takes_writes =
        topic.state() == config::LinkState::kMirror && note->open_source_step == topic.step();
    told.offsets_age_ms = note->offsets_age_ms;
    told.groups_left_count = note->groups_left_count;
    told.groups_outside_cut = note->groups_outside_cut;
    for (const auto& left : note->groups_left) {
      told.groups_left.push_back({.group = left.group, .reason = left.reason});
    }
    if (config::is_copying(topic.state()) && told.problem.empty()) {
      told.problem = note->groups_problem;
    }
    for (const auto& left : note->state_left) {
      told.state_left.push_back({.reason = left.reason, .unless_topic = left.unless_topic});
      const bool is_quiet = told.state == wire::link_word::kMirroring && told.problem.empty();
      if (is_quiet && left.reason.contains(wire::link_remark::kNotShortened))
        told.problem = left.reason;
    }
    if (promoted && note->source_is_kafka && note->state == wire::link_word::kPromoted) {
      tell_late_records(told);
    }
  }
  if (promoted) tell_record(told, topic);
  const TopicState& state = topic.stored();
  if (promoted && std::ranges::count(state.history.spared, state.history.parent) > 0) {
    told.state_left.push_back(
        {.reason = "The failover has not fenced the source: " + spared_text("here")});
  } else if (config::is_copying(topic.state()) && !state.mirror.chain.empty()) {
    told.state_left.push_back({.reason = std::string(wire::kChainedMirror)});
  }
}

void describe_upstream_lag(wire::DescribeLinksResponse::Link& told,
                           const wire::DescribeLinksResponse& upstream) {
  namespace word = wire::link_word;
  std::map<base::TopicName, std::int64_t> lags;
  for (const auto& mirror : upstream.unlinked_mirrors) lags[mirror.topic] = -1;
  for (const auto& link : upstream.links) {
    for (const DescribedTopic& topic : link.topics) {
      const bool behind = link.state == word::kPaused || topic.state == word::kStopped ||
                          topic.state == word::kRefused || topic.lag_ms > kUpstreamLagMaxMs;
      // Only the link that copies a topic tells its partitions.
      if (behind && !topic.partitions.empty()) lags[topic.name] = topic.lag_records;
    }
  }
  for (DescribedTopic& topic : told.topics) {
    const auto lag = lags.find(topic.name);
    if (lag == lags.end() || !wire::is_chained(topic)) continue;
    const std::string why =
        "The source does not keep up with its own source, and " +
        (lag->second > 0 ? "lacks " + base::counted(lag->second, "record") : "may lack records") +
        ". Run moldau check there.";
    topic.state_left.push_back({.reason = why});
    if (topic.problem.empty()) topic.problem = why;
  }
}

}  // namespace moldau::links
