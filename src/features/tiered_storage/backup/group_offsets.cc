#include "backup/group_offsets.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include "apis/ask_coordinator.h"
#include "apis/share/share_work.h"
#include "backup/backup_file.h"
#include "backup/tiered.h"
#include "base/result.h"
#include "config/residency.h"
#include "replication/topic_lookup.h"
#include "rt/call.h"
#include "rt/call_all.h"
#include "wire/tier_groups.h"
#include "wire/topic_entry.h"

namespace moldau::backup {
namespace {

using wire::ErrorCode;
using KeptGroup = wire::TierGroups::Group;

// Of OffsetFetch and OffsetCommit: the last that names topics.
constexpr std::int16_t kOffsetsVersion = 9;
// So that the records of one commit fit into a batch. Each has the group's id and the topic's name.
constexpr std::size_t kOffsetsInCommitMax = 100;
constexpr std::size_t kCommitTextBytesMax = std::size_t{256} << 10;
constexpr base::Duration kShareStartPatience = std::chrono::seconds(5);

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

// The start offsets that a share group has chosen, by partition. On its coordinator's loop.
rt::Task<std::expected<std::vector<coord::ShareStart>, ErrorCode>> share_starts_of(
    broker::Located at, base::GroupId group) {
  const broker::GroupDriver* driver = at.shard->groups().find(at.id);
  if (driver == nullptr) co_return std::unexpected(ErrorCode::kNotCoordinator);
  const coord::GroupCoordinator* reader = CO_TRY(driver->reader());
  const auto places =
      reader->share_partitions(group).value_or(std::vector<base::TopicIdPartition>());
  std::vector<coord::ShareStart> starts;
  for (std::span<const base::TopicIdPartition> rest = places; !rest.empty();) {
    const auto some = rest.first(std::min(rest.size(), broker::kSharePartitionsAtOnceMax));
    rt::CallAll<broker::ShareStateResult> calls(at.shard->loop());
    for (const base::TopicIdPartition& place : some) {
      calls.add(at.shard->loop(),
                at.shard->share_states().summarize({group, place.topic_id, place.partition},
                                                   kShareStartPatience));
    }
    const std::vector<broker::ShareStateResult> results = co_await calls;
    for (std::size_t i = 0; i < some.size(); ++i) {
      const ErrorCode error = results[i].error;
      if (error == ErrorCode::kUnknownTopicOrPartition || error == ErrorCode::kInvalidRequest)
        continue;
      if (error != ErrorCode::kNone) co_return std::unexpected(ErrorCode::kCoordinatorNotAvailable);
      if (results[i].state.start_offset < base::Offset(0)) continue;
      starts.push_back({.place = some[i], .offset = results[i].state.start_offset});
    }
    rest = rest.subspan(some.size());
  }
  co_return starts;
}

void keep_starts(const metadata::Image& image, const std::vector<coord::ShareStart>& starts,
                 KeptGroup& group) {
  for (const coord::ShareStart& start : starts) {
    const metadata::Topic* topic = image.topic(start.place.topic_id);
    if (topic == nullptr) continue;
    wire::entry_of_topic(group.topics, topic->name, topic->id)
        .partitions.push_back({.partition_index = start.place.partition, .offset = start.offset});
  }
}

void mark_transactional(const coord::GroupCoordinator& reader, wire::TierGroups& groups) {
  std::set<std::tuple<std::string_view, std::string_view, base::PartitionIndex>> marked;
  reader.visit_offsets([&](const coord::VisitedOffset& one) {
    if (one.producer_id == base::kNoProducerId) return;
    marked.emplace(one.group->view(), one.topic->view(), one.partition);
  });
  for (KeptGroup& group : groups.groups) {
    for (auto& topic : group.topics) {
      for (auto& one : topic.partitions) {
        one.transactional =
            marked.contains({group.group_id.view(), topic.name.view(), one.partition_index});
      }
    }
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
    if (group.shares) {
      const auto starts = CO_TRY(co_await share_starts_of(at, one.group_id));
      keep_starts(*shard->image(), starts, group);
    } else {
      auto fetched = co_await broker::serve_group(*shard, at.id, backup_caller(),
                                                  all_offsets_of(one.group_id), false);
      if (fetched.error_code == ErrorCode::kGroupIdNotFound) continue;
      if (fetched.error_code != ErrorCode::kNone) co_return std::unexpected(fetched.error_code);
      keep_offsets(*shard, std::move(fetched), group);
    }
    if (!group.topics.empty()) groups.groups.push_back(std::move(group));
  }
  driver = shard->groups().find(at.id);
  if (driver == nullptr) co_return std::unexpected(ErrorCode::kNotCoordinator);
  mark_transactional(*CO_TRY(driver->reader()), groups);
  co_return groups;
}

struct Filled {
  ErrorCode error = ErrorCode::kNone;
  KeptGroup own = {};  // the first offset that the group has, and that differs
};

void note_own_offset(KeptGroup& own, const wire::TierGroups::Topic& topic,
                     const wire::TierGroups::Partition& wanted, base::Offset present) {
  if (present == wanted.offset || !own.topics.empty()) return;
  own.topics.push_back(
      {.name = topic.name,
       .topic_id = topic.topic_id,
       .partitions = {{.partition_index = wanted.partition_index, .offset = present}}});
}

std::vector<wire::OffsetCommitRequest> commits_for(const KeptGroup& group,
                                                   const coord::OffsetFetchResponseGroup& present,
                                                   KeptGroup& own) {
  std::map<base::TopicPartition, base::Offset> has;
  for (const auto& topic : present.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.committed_offset < base::Offset(0)) continue;
      has[{.topic = topic.name, .partition = partition.partition_index}] =
          partition.committed_offset;
    }
  }
  std::vector<wire::OffsetCommitRequest> commits;
  std::size_t count = 0;
  std::size_t bytes = 0;
  for (const auto& topic : group.topics) {
    for (const auto& partition : topic.partitions) {
      const auto at = has.find({.topic = topic.name, .partition = partition.partition_index});
      if (at != has.end()) {
        note_own_offset(own, topic, partition, at->second);
        continue;
      }
      if (commits.empty() || count == kOffsetsInCommitMax || bytes >= kCommitTextBytesMax) {
        commits.push_back({.group_id = group.group_id});
        count = bytes = 0;
      }
      ++count;
      bytes += group.group_id.view().size() + topic.name.view().size() + partition.metadata.size();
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

rt::Task<ErrorCode> fill_share_group_here(broker::Located at, KeptGroup group, KeptGroup* own) {
  if (!broker::why_no_share_groups(*at.shard).empty()) co_return ErrorCode::kUnsupportedVersion;
  const auto present = co_await share_starts_of(at, group.group_id);
  if (!present) co_return present.error();
  std::map<base::TopicIdPartition, base::Offset> has;
  for (const coord::ShareStart& start : *present) has[start.place] = start.offset;
  coord::ShareReset reset;
  for (const auto& topic : group.topics) {
    for (const auto& partition : topic.partitions) {
      const base::TopicIdPartition place{topic.topic_id, partition.partition_index};
      const auto [start, added] = has.emplace(place, partition.offset);
      if (added) reset.starts.push_back({place, partition.offset});
      note_own_offset(*own, topic, partition, start->second);
    }
  }
  if (reset.starts.empty()) co_return ErrorCode::kNone;
  std::ranges::sort(reset.starts, {}, &coord::ShareStart::place);
  const broker::ShareChange change = co_await broker::change_share_group(
      at.shard, {.group_id = group.group_id, .what = std::move(reset)});
  co_return change.failures.empty() ? change.outcome.error_code
                                    : change.failures.begin()->second.error;
}

rt::Task<ErrorCode> fill_consumer_group_here(broker::Located at, KeptGroup group, KeptGroup* own) {
  const auto present = co_await broker::serve_group(*at.shard, at.id, backup_caller(),
                                                    all_offsets_of(group.group_id), false);
  if (present.error_code != ErrorCode::kNone) co_return present.error_code;
  for (wire::OffsetCommitRequest& commit : commits_for(group, present, *own)) {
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

rt::Task<Filled> fill_group_here(broker::Located at, KeptGroup group) {
  Filled filled{.own = {.group_id = group.group_id}};
  const auto fill = group.shares ? &fill_share_group_here : &fill_consumer_group_here;
  filled.error = co_await fill(at, std::move(group), &filled.own);
  co_return filled;
}

rt::Task<Filled> fill_group(broker::ApiContext* shard, KeptGroup group) {
  const broker::ImagePtr image = shard->image();
  const auto at = broker::locate_coordinator(*shard, group.group_id);
  if (!at) co_return Filled{.error = at.error()};
  for (const auto& topic : group.topics) {
    if (image->topic(topic.topic_id) == nullptr) {
      co_return Filled{.error = ErrorCode::kUnknownTopicId};
    }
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
  rt::CallAll<Filled> calls(shard->loop());
  for (KeptGroup& group : asked->groups) {
    calls.add(shard->loop(), fill_group(shard, std::move(group)));
  }
  wire::ReportTierResponse response;
  wire::TierGroups own;
  std::vector<Filled> results = co_await calls;
  for (Filled& filled : results) {
    response.group_errors.push_back(filled.error);
    if (filled.own.topics.empty()) continue;
    own.groups.push_back(std::move(filled.own));
  }
  if (const auto bytes = wire::encoded(own, 0)) response.groups = bytes->flatten();
  co_return response;
}

}  // namespace moldau::backup
