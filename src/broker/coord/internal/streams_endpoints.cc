#include "coord/internal/streams_endpoints.h"

#include <map>
#include <utility>

#include "coord/streams_settings.h"

namespace moldau::coord {
namespace {

using EndpointEntry = wire::StreamsGroupHeartbeatResponse::EndpointToPartitions;

std::vector<wire::StreamsGroupHeartbeatResponse::TopicPartition> partitions_read_by(
    const TaskCopies& copies, bool active, const StreamsLayout& layout,
    const metadata::Image& image) {
  std::map<std::string_view, std::vector<base::PartitionIndex>> by_subtopology;
  for (const TaskCopy& copy : copies) {
    if ((copy.role == TaskRole::kActive) != active) continue;
    by_subtopology[*copy.task.subtopology].push_back(copy.task.partition);
  }
  std::vector<wire::StreamsGroupHeartbeatResponse::TopicPartition> listed;
  for (auto& [id, tasks] : by_subtopology) {
    const auto part = layout.subtopologies.find(id);
    if (part == layout.subtopologies.end()) continue;
    std::ranges::sort(tasks);
    const auto add = [&](std::string_view name) {
      const metadata::Topic* topic = image.topic(name);
      if (topic == nullptr) return;
      // The topics of one subtopology may differ in size.
      const base::PartitionIndex end(static_cast<std::int32_t>(topic->partitions.size()));
      const auto beyond = std::ranges::lower_bound(tasks, end);
      if (beyond == tasks.begin()) return;
      listed.push_back(
          {.topic = topic->name, .partitions = {tasks.begin(), beyond}, .unknown_tags = {}});
    };
    for (const auto& topic : part->second.definition->source_topics) add(topic.view());
    for (const auto& topic : part->second.definition->repartition_source_topics) add(topic.name);
  }
  return listed;
}

}  // namespace

std::vector<EndpointEntry> partitions_by_endpoint(const StreamsGroup& group,
                                                  std::string_view asking,
                                                  const StreamsLayout& layout,
                                                  const metadata::Image& image) {
  std::vector<EndpointEntry> entries;
  const auto add = [&](const StreamsMember& member) {
    const auto& endpoint = member.profile().user_endpoint;
    if (!endpoint) return;
    EndpointEntry& entry = entries.emplace_back();
    entry.user_endpoint.host = endpoint->host;
    entry.user_endpoint.port = endpoint->port;
    if (layout.partitions_read > kStreamsPartitionsMax) return;
    entry.active_partitions = partitions_read_by(member.held().assigned, true, layout, image);
    entry.standby_partitions = partitions_read_by(member.held().assigned, false, layout, image);
  };
  for (const auto& [id, member] : group.members()) {
    if (id != asking) add(member);
  }
  if (const StreamsMember* member = group.find(asking)) add(*member);
  return entries;
}

}  // namespace moldau::coord
