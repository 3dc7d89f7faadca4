#include "coord/offset_fetch_forms.h"

#include <array>
#include <utility>

#include "base/assert.h"
#include "base/endian.h"
#include "base/sip_hash.h"
#include "wire/offsets_digest_tag.h"
#include "wire/writer.h"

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

void leave_out_if_known(OffsetFetchResponseGroup& group, const base::SharedBytes& known,
                        std::int16_t version) {
  wire::OffsetFetchResponse alone;
  alone.groups.emplace_back().topics = std::exchange(group.topics, {});
  wire::Writer out;
  encode(alone, version, out);
  const auto encoded = out.finish();
  group.topics = std::move(alone.groups.front().topics);
  if (!encoded) return;
  const base::SharedBytes flat = encoded->flatten();
  const base::Hash128 hash = base::sip_hash({}, flat.span());
  std::array<std::byte, sizeof hash> bytes{};
  base::store_be(bytes.data(), hash.low);
  base::store_be(bytes.data() + sizeof hash.low, hash.high);
  base::SharedBytes digest = base::SharedBytes::copy_of(bytes);
  if (digest == known) group.topics.clear();
  group.unknown_tags.push_back({.tag = wire::kOffsetsDigestTag, .bytes = std::move(digest)});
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
