#include "backup/group_offsets.h"

#include <set>
#include <utility>
#include <vector>

#include "apis/ask_coordinator.h"
#include "apis/broker_services.h"
#include "backup/backup_file.h"
#include "backup/tiered.h"
#include "config/residency.h"
#include "replication/topic_lookup.h"
#include "rt/call.h"
#include "rt/call_all.h"
#include "wire/tier_groups.h"

namespace moldau::backup {
namespace {

using wire::ErrorCode;
using KeptGroup = wire::TierGroups::Group;

// Of OffsetFetch and OffsetCommit: the last that names topics.
constexpr std::int16_t kOffsetsVersion = 9;
// So that the records of one commit fit into a batch, with the longest metadata.
constexpr std::size_t kOffsetsInCommitMax = 100;

broker::GroupCaller backup_caller() { return {.version = kOffsetsVersion, .client_id = "tier"}; }

coord::OffsetFetchRequestGroup all_offsets_of(const base::GroupId& group) {
  coord::OffsetFetchRequestGroup asked;
  asked.group_id = group;
  asked.topics.reset();
  return asked;
}

void keep_offsets(broker::ApiContext& shard, coord::OffsetFetchResponseGroup fetched,
                  KeptGroup& group) {
  const broker::ImagePtr image = shard.image();
  const std::string region = store_region(shard);
  for (auto& topic : fetched.topics) {
    const metadata::Topic* found = image->topic(topic.name.view());
    if (found == nullptr || (!topic.topic_id.is_zero() && topic.topic_id != found->id)) continue;
    // A consumer may put anything into the text beside its offset.
    const bool with_text = config::Residency::of_topic(
                               image->configs(metadata::ResourceType::kTopic, topic.name.view()))
                               .allows(region);
    wire::TierGroups::Topic kept{.name = topic.name, .topic_id = found->id};
    for (auto& partition : topic.partitions) {
      if (partition.committed_offset < base::Offset(0)) continue;
      kept.partitions.push_back(
          {.partition_index = partition.partition_index,
           .offset = partition.committed_offset,
           .metadata = with_text ? std::move(partition.metadata).value_or("") : ""});
    }
    if (!kept.partitions.empty()) group.topics.push_back(std::move(kept));
  }
}

rt::Task<std::expected<wire::TierGroups, ErrorCode>> read_groups_here(broker::Located at) {
  broker::ApiContext* shard = at.shard;
  // A deposed coordinator lacks the commits that its successor has taken.
  broker::Partition* partition = shard->partitions().find_awake(at.id);
  if (partition != nullptr && !partition->opening() && partition->failure().empty()) {
    const broker::Partition::Use use(*partition);
    if (!co_await shard->leader_check().confirm(partition)) {
      co_return std::unexpected(ErrorCode::kNotCoordinator);
    }
  }
  const broker::GroupDriver* driver = shard->groups().find(at.id);
  if (driver == nullptr) co_return std::unexpected(ErrorCode::kNotCoordinator);
  const wire::ListGroupsResponse listed = driver->list({});
  if (listed.error_code != ErrorCode::kNone) co_return std::unexpected(listed.error_code);
  wire::TierGroups groups;
  for (const auto& one : listed.groups) {
    KeptGroup group{.group_id = one.group_id, .shares = one.protocol_type == "share"};
    if (!group.shares) {
      auto fetched = co_await broker::serve_group(*shard, at.id, backup_caller(),
                                                  all_offsets_of(one.group_id), false);
      if (fetched.error_code == ErrorCode::kGroupIdNotFound) continue;
      if (fetched.error_code != ErrorCode::kNone) co_return std::unexpected(fetched.error_code);
      keep_offsets(*shard, std::move(fetched), group);
      if (group.topics.empty()) continue;
    }
    groups.groups.push_back(std::move(group));
  }
  co_return groups;
}

std::vector<wire::OffsetCommitRequest> commits_for(
    const KeptGroup& group, const coord::OffsetFetchResponseGroup& present) {
  std::set<base::TopicPartition> has;
  for (const auto& topic : present.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.committed_offset < base::Offset(0)) continue;
      has.insert({.topic = topic.name, .partition = partition.partition_index});
    }
  }
  std::vector<wire::OffsetCommitRequest> commits;
  std::size_t count = 0;
  for (const auto& topic : group.topics) {
    for (const auto& partition : topic.partitions) {
      if (has.contains({.topic = topic.name, .partition = partition.partition_index})) continue;
      if (count++ % kOffsetsInCommitMax == 0) commits.push_back({.group_id = group.group_id});
      auto& topics = commits.back().topics;
      if (topics.empty() || topics.back().name != topic.name) {
        topics.push_back({.name = topic.name, .topic_id = topic.topic_id});
      }
      topics.back().partitions.push_back({.partition_index = partition.partition_index,
                                          .committed_offset = partition.offset,
                                          .committed_metadata = partition.metadata});
    }
  }
  return commits;
}

rt::Task<ErrorCode> fill_group_here(broker::Located at, KeptGroup group) {
  const auto present = co_await broker::serve_group(*at.shard, at.id, backup_caller(),
                                                    all_offsets_of(group.group_id), false);
  if (present.error_code != ErrorCode::kNone) co_return present.error_code;
  for (wire::OffsetCommitRequest& commit : commits_for(group, present)) {
    const auto response =
        co_await broker::serve_group(*at.shard, at.id, backup_caller(), std::move(commit));
    for (const auto& topic : response.topics) {
      for (const auto& partition : topic.partitions) {
        if (partition.error_code != ErrorCode::kNone) co_return partition.error_code;
      }
    }
  }
  co_return ErrorCode::kNone;
}

rt::Task<ErrorCode> fill_group(broker::ApiContext* shard, KeptGroup group) {
  const auto at = broker::locate_coordinator(*shard, group.group_id);
  if (!at) co_return at.error();
  const broker::ImagePtr image = shard->image();
  for (const auto& topic : group.topics) {
    if (image->topic(topic.topic_id) == nullptr) co_return ErrorCode::kUnknownTopicId;
  }
  co_return co_await rt::call(shard->loop(), at->shard->loop(),
                              fill_group_here(*at, std::move(group)));
}

}  // namespace

rt::Task<wire::ReportTierResponse> read_groups(broker::ApiContext* shard,
                                               base::PartitionIndex index) {
  const broker::ImagePtr image = shard->image();
  const auto at = broker::locate(*shard, image->topic(broker::kOffsetsTopic),
                                 ErrorCode::kNotCoordinator, index);
  if (!at) co_return wire::ReportTierResponse{.error_code = at.error()};
  const auto groups = co_await rt::call(shard->loop(), at->shard->loop(), read_groups_here(*at));
  if (!groups) co_return wire::ReportTierResponse{.error_code = groups.error()};
  const auto bytes = wire::encoded(*groups, 0);
  if (!bytes) co_return wire::ReportTierResponse{.error_code = ErrorCode::kUnknownServerError};
  co_return wire::ReportTierResponse{.groups = bytes->flatten()};
}

rt::Task<wire::ReportTierResponse> fill_groups(broker::ApiContext* shard,
                                               base::SharedBytes groups) {
  auto asked = wire::decoded<wire::TierGroups>(std::move(groups), 0);
  if (!asked) co_return wire::ReportTierResponse{.error_code = ErrorCode::kInvalidRequest};
  rt::CallAll<ErrorCode> calls(shard->loop());
  for (KeptGroup& group : asked->groups) {
    calls.add(shard->loop(), fill_group(shard, std::move(group)));
  }
  wire::ReportTierResponse response;
  response.group_errors = co_await calls;
  co_return response;
}

}  // namespace moldau::backup
