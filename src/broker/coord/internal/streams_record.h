// The records of streams groups, as values and as bytes. Pure; any loop. Source:
// StreamsCoordinatorRecordHelpers.java (4.4).
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <variant>

#include "coord/internal/consumer_record.h"
#include "coord/internal/streams_tasks.h"
#include "wire/streams_group_member_metadata_value.h"
#include "wire/streams_group_metadata_value.h"
#include "wire/streams_group_target_assignment_metadata_value.h"
#include "wire/streams_group_topology_value.h"

namespace moldau::coord {

// What a member has been told.
struct HeldTasks {
  std::int32_t epoch = 0;
  std::int32_t previous_epoch = 0;
  MemberState state = MemberState::kStable;
  TaskCopies assigned;
  TaskCopies revoking;

  friend bool operator==(const HeldTasks&, const HeldTasks&) = default;
};

using StreamsEpoch = wire::StreamsGroupMetadataValue;
using StreamsTargetEpoch = wire::StreamsGroupTargetAssignmentMetadataValue;
using Topology = wire::StreamsGroupTopologyValue;
using StreamsProfile = wire::StreamsGroupMemberMetadataValue;  // its tags ascend

using StreamsValue =
    std::variant<Stored<StreamsEpoch>, Stored<StreamsTargetEpoch>, Stored<Topology>,
                 Stored<StreamsProfile>, Stored<TaskCopies>, Stored<HeldTasks>>;

struct StreamsRecord {
  base::GroupId group;
  std::string name;  // a member's id, or nothing
  StreamsValue value;

  [[nodiscard]] bool is_tombstone() const;
};

// The same topology in the structs of another message, without tagged fields that we do not know.
template <class Other>
[[nodiscard]] Topology topology_of(const Other& other) {
  const auto copy_topics = [](const auto& from, std::vector<Topology::TopicInfo>& to) {
    for (const auto& topic : from) {
      Topology::TopicInfo& info = to.emplace_back();
      if constexpr (requires { topic.name.value(); }) {
        info.name = topic.name.value();
      } else {
        info.name = topic.name;
      }
      info.partitions = topic.partitions;
      info.replication_factor = topic.replication_factor;
      for (const auto& config : topic.topic_configs) {
        info.topic_configs.push_back(
            {.key = config.key, .value = config.value, .unknown_tags = {}});
      }
    }
  };
  Topology topology;
  topology.epoch = other.epoch;
  for (const auto& from : other.subtopologies) {
    Topology::Subtopology& to = topology.subtopologies.emplace_back();
    to.subtopology_id = from.subtopology_id;
    to.source_topics = from.source_topics;
    to.source_topic_regex = from.source_topic_regex;
    to.repartition_sink_topics = from.repartition_sink_topics;
    copy_topics(from.state_changelog_topics, to.state_changelog_topics);
    copy_topics(from.repartition_source_topics, to.repartition_source_topics);
    for (const auto& group : from.copartition_groups) {
      to.copartition_groups.push_back({.source_topics = group.source_topics,
                                       .source_topic_regex = group.source_topic_regex,
                                       .repartition_source_topics = group.repartition_source_topics,
                                       .unknown_tags = {}});
    }
  }
  return topology;
}

void write_streams_key(wire::Writer& out, const StreamsRecord& record);
void write_streams_value(wire::Writer& out, const StreamsRecord& record);
// `key` stands behind the type. Nothing when the type is not one of a streams group.
[[nodiscard]] std::expected<std::optional<StreamsRecord>, std::string> read_streams_record(
    std::int16_t type, wire::Reader& key, const std::optional<base::SharedBytes>& value);

}  // namespace moldau::coord
