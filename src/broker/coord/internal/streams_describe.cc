// StreamsGroupDescribe: a group's topology, and its members with their tasks.
#include <algorithm>
#include <utility>

#include "coord/internal/shard.h"
#include "coord/internal/streams_requests.h"

namespace moldau::coord {
namespace {

using StreamsDescription = wire::StreamsGroupDescribeResponse;

// Of the text that a client can give to a plug-in of Kafka, which we do not load (frozen).
constexpr std::int8_t kDescriptionNotStored = 1;

// `layout`: null unless the topics are there, so that their partition counts are known.
std::vector<StreamsDescription::TopicInfo> describe_internal_topics(
    const std::vector<Topology::TopicInfo>& topics, const StreamsLayout* layout) {
  std::vector<StreamsDescription::TopicInfo> described;
  for (const Topology::TopicInfo& topic : topics) {
    StreamsDescription::TopicInfo& info = described.emplace_back();
    info.name = base::TopicName(topic.name);
    info.partitions =
        layout == nullptr ? topic.partitions : layout->internal_topics.at(topic.name).partitions;
    info.replication_factor = topic.replication_factor;
    for (const Topology::TopicConfig& config : topic.topic_configs) {
      info.topic_configs.push_back({.key = config.key, .value = config.value, .unknown_tags = {}});
    }
  }
  std::ranges::sort(described, {}, &StreamsDescription::TopicInfo::name);
  return described;
}

StreamsDescription::Topology describe_topology(const Topology& topology,
                                               const StreamsLayout* layout) {
  StreamsDescription::Topology described;
  described.epoch = topology.epoch;
  auto& parts = described.subtopologies.emplace();
  for (const Topology::Subtopology& part : topology.subtopologies) {
    StreamsDescription::Subtopology& one = parts.emplace_back();
    one.subtopology_id = part.subtopology_id;
    one.source_topics = part.source_topics;
    one.repartition_sink_topics = part.repartition_sink_topics;
    normalize(one.source_topics);
    normalize(one.repartition_sink_topics);
    one.state_changelog_topics = describe_internal_topics(part.state_changelog_topics, layout);
    one.repartition_source_topics =
        describe_internal_topics(part.repartition_source_topics, layout);
  }
  std::ranges::sort(parts, {}, &StreamsDescription::Subtopology::subtopology_id);
  return described;
}

std::vector<StreamsDescription::TaskOffset> describe_task_offsets(const ToldOffsets& told) {
  std::vector<StreamsDescription::TaskOffset> described;
  for (const auto& [task, offset] : told.offsets) {
    described.push_back({.subtopology_id = *task.subtopology,
                         .partition = task.partition,
                         .offset = offset,
                         .unknown_tags = {}});
  }
  return described;
}

StreamsDescription::Member describe_streams_member(const std::string& id,
                                                   const StreamsMember& member,
                                                   const LiveStreamsGroup* soft) {
  const StreamsProfile& profile = member.profile();
  StreamsDescription::Member described;
  described.member_id = id;
  described.member_epoch = member.held().epoch;
  described.instance_id = profile.instance_id;
  described.rack_id = profile.rack_id;
  described.client_id = profile.client_id;
  described.client_host = profile.client_host;
  described.topology_epoch = profile.topology_epoch;
  described.process_id = profile.process_id;
  if (const auto& endpoint = profile.user_endpoint) {
    described.user_endpoint = {.host = endpoint->host, .port = endpoint->port, .unknown_tags = {}};
  }
  for (const auto& tag : profile.client_tags) {
    described.client_tags.push_back({.key = tag.key, .value = tag.value, .unknown_tags = {}});
  }
  list_all_copies(member.held().assigned, described.assignment);
  list_all_copies(member.target(), described.target_assignment);
  if (soft == nullptr) return described;
  if (const auto live = soft->members.find(id); live != soft->members.end()) {
    described.task_offsets = describe_task_offsets(live->second.task_offsets);
    described.task_end_offsets = describe_task_offsets(live->second.task_end_offsets);
  }
  return described;
}

}  // namespace

StreamsDescription describe_streams_groups(const Shard& shard,
                                           const wire::StreamsGroupDescribeRequest& request) {
  StreamsDescription response;
  for (const base::GroupId& id : request.group_ids) {
    auto& described = response.groups.emplace_back();
    described.group_id = id;
    const GroupEntry* entry = shard.durable.entry(id);
    const StoredGroup* stored = entry == nullptr ? nullptr : entry->shown();
    if (stored == nullptr || stored->type != GroupType::kStreams) {
      described.error_code = wire::ErrorCode::kGroupIdNotFound;
      described.error_message =
          "Group " + id.value() + (stored == nullptr ? " not found." : " is not a streams group.");
      continue;
    }
    const StreamsGroup& group = entry->streams_state();
    const LiveStreamsGroup* soft = shard.streams.find(id);
    described.group_state = to_string(group.state());
    described.group_epoch = group.epoch();
    described.assignment_epoch = group.target_epoch();
    described.assignor_name = "sticky";
    if (request.include_topology_description) {
      described.topology_description_status = kDescriptionNotStored;
    }
    if (const Stored<Topology>& topology = group.topology()) {
      const StreamsLayout* layout = soft == nullptr ? nullptr : soft->layout.get();
      const bool laid_out = layout != nullptr && layout->topology == topology && layout->ready();
      described.topology = describe_topology(*topology, laid_out ? layout : nullptr);
    }
    for (const auto& [member_id, member] : group.members()) {
      described.members.push_back(describe_streams_member(member_id, member, soft));
    }
    if (soft != nullptr && soft->last_rebalance &&
        wire::asks_for_last_rebalance(request.unknown_tags)) {
      described.unknown_tags.push_back(to_tag(*soft->last_rebalance));
    }
  }
  return response;
}

}  // namespace moldau::coord
