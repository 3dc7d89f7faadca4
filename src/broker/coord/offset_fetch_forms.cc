#include "coord/offset_fetch_forms.h"

#include <utility>

#include "base/assert.h"

namespace moldau::coord {
namespace {

constexpr std::int16_t kGroupsVersion = 8;

}  // namespace

wire::OffsetFetchResponse::OffsetFetchResponsePartitions no_offset(base::PartitionIndex partition,
                                                                   wire::ErrorCode error) {
  wire::OffsetFetchResponse::OffsetFetchResponsePartitions response;
  response.partition_index = partition;
  response.committed_offset = base::kNoOffset;
  response.error_code = error;
  return response;
}

std::vector<OffsetFetchRequestGroup> groups_of(wire::OffsetFetchRequest request,
                                               std::int16_t version) {
  if (version >= kGroupsVersion) return std::move(request.groups);
  std::vector<OffsetFetchRequestGroup> groups(1);
  OffsetFetchRequestGroup& group = groups.front();
  group.group_id = std::move(request.group_id);
  if (!request.topics) {
    group.topics.reset();
    return groups;
  }
  for (auto& from : *request.topics) {
    auto& topic = group.topics->emplace_back();
    topic.name = std::move(from.name);
    topic.partition_indexes = std::move(from.partition_indexes);
  }
  return groups;
}

wire::OffsetFetchResponse response_of(std::vector<OffsetFetchResponseGroup> groups,
                                      std::int16_t version) {
  wire::OffsetFetchResponse response;
  if (version >= kGroupsVersion) {
    response.groups = std::move(groups);
    return response;
  }
  ASSERT(groups.size() == 1);
  OffsetFetchResponseGroup& group = groups.front();
  response.error_code = group.error_code;
  for (auto& from : group.topics) {
    auto& topic = response.topics.emplace_back();
    topic.name = std::move(from.name);
    for (auto& partition : from.partitions) {
      topic.partitions.push_back({.partition_index = partition.partition_index,
                                  .committed_offset = partition.committed_offset,
                                  .committed_leader_epoch = partition.committed_leader_epoch,
                                  .metadata = std::move(partition.metadata),
                                  .error_code = partition.error_code,
                                  .unknown_tags = {}});
    }
  }
  return response;
}

}  // namespace moldau::coord
