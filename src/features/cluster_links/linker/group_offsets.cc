// FindCoordinator, OffsetFetch and OffsetCommit for many groups.
#include "linker/group_offsets.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "base/result.h"
#include "client/find_coordinator.h"
#include "client/group_admin.h"
#include "linker/link_pattern.h"
#include "links/stored_cut.h"
#include "rt/call_all.h"
#include "wire/leave_group_request.h"
#include "wire/leave_group_response.h"
#include "wire/link_commands.h"
#include "wire/offset_commit_request.h"
#include "wire/offset_commit_response.h"
#include "wire/offset_fetch_request.h"
#include "wire/offset_fetch_response.h"
#include "wire/offsets_digest_tag.h"
#include "wire/streams_group_heartbeat_request.h"
#include "wire/streams_group_heartbeat_response.h"
#include "wire/topic_entry.h"

namespace moldau::linker {
namespace {

constexpr std::int16_t kStableOffsetsVersion = 7;
constexpr std::int16_t kManyGroupsVersion = 8;
constexpr std::int16_t kOffsetsByNameVersion = 9;
constexpr std::size_t kGroupsInRequestMax = 500;
// For each coordinator when reading, and in all when committing.
constexpr std::size_t kGroupRequestsAtOnce = 64;
// A member may join again before the commit comes.
constexpr int kEvictionsMax = 5;

template <class Topics>
void take_committed(const base::GroupId& group, wire::ErrorCode error, const Topics& topics,
                    ReadOffsets& found) {
  if (error == wire::ErrorCode::kGroupIdNotFound) return;
  if (error != wire::ErrorCode::kNone) found.group_errors[group] = error;
  for (const auto& topic : topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != wire::ErrorCode::kNone) {
        found.topic_errors[group][topic.name] = partition.error_code;
      } else if (partition.committed_offset >= base::Offset(0)) {
        found.offsets[group][{.topic = topic.name, .partition = partition.partition_index}] = {
            .committed = {.offset = partition.committed_offset,
                          .metadata = partition.metadata.value_or(""),
                          .transactional =
                              wire::has_tag(partition.unknown_tags, wire::kTransactionalOffsetTag)},
            .has_epoch = partition.committed_leader_epoch != base::kNoLeaderEpoch,
            .origin = wire::offset_origin_in(partition.unknown_tags)};
      }
    }
  }
}

// One request; before version 8 that has one group.
rt::Task<client::ClientResult<void>> read_some_offsets(client::Channel* channel,
                                                       std::int16_t version,
                                                       std::span<const base::GroupId> groups,
                                                       OffsetReading reading, ReadOffsets* found) {
  wire::OffsetFetchRequest request;
  request.require_stable = reading == OffsetReading::kStable && version >= kStableOffsetsVersion;
  if (version < kManyGroupsVersion) {
    request.group_id = groups.front();
    request.topics.reset();
  }
  for (std::size_t i = 0; version >= kManyGroupsVersion && i < groups.size(); ++i) {
    auto& asked = request.groups.emplace_back();
    asked.group_id = groups[i];
    asked.topics.reset();
    if (found->told) {
      asked.unknown_tags.push_back(
          {.tag = wire::kOffsetsDigestTag, .bytes = (*found->told)[groups[i]].digest});
    }
    if (reading == OffsetReading::kOrigins) {
      asked.unknown_tags.push_back({.tag = wire::kOffsetOriginTag, .bytes = {}});
    }
    asked.unknown_tags.push_back({.tag = wire::kTransactionalOffsetTag, .bytes = {}});
    std::ranges::sort(asked.unknown_tags, {}, &wire::UnknownTag::tag);
  }
  const auto response =
      CO_TRY(co_await channel->call<wire::OffsetFetchResponse>(std::move(request), version));
  if (version < kManyGroupsVersion) {
    take_committed(groups.front(), response.error_code, response.topics, *found);
  }
  for (const auto& group : response.groups) {
    const std::optional<base::SharedBytes> digest = wire::offsets_digest_in(group.unknown_tags);
    if (!digest || !found->told) {
      take_committed(group.group_id, group.error_code, group.topics, *found);
      continue;
    }
    CachedGroup& told = (*found->told)[group.group_id];
    if (told.digest == *digest) {
      found->unchanged.insert(group.group_id);
    } else {
      told = {.digest = base::SharedBytes::copy_of(digest->span()), .topics = group.topics};
    }
    take_committed(group.group_id, group.error_code, told.topics, *found);
  }
  co_return {};
}

rt::Task<client::ClientResult<void>> read_offsets_at(client::Cluster* cluster,
                                                     base::BrokerId coordinator,
                                                     std::vector<base::GroupId> groups,
                                                     OffsetReading reading, ReadOffsets* found) {
  const auto channel = CO_TRY(co_await cluster->channel(coordinator));
  const std::int16_t version =
      channel->common_version(wire::ApiKey::kOffsetFetch, 2, kOffsetsByNameVersion)
          .value_or(kOffsetsByNameVersion);
  const std::size_t in_request = version >= kManyGroupsVersion ? kGroupsInRequestMax : 1;
  for (std::span<const base::GroupId> rest = groups; !rest.empty();) {
    rt::CallAll<client::ClientResult<void>> calls(cluster->loop());
    for (std::size_t i = 0; i < kGroupRequestsAtOnce && !rest.empty(); ++i) {
      const std::span<const base::GroupId> some = rest.first(std::min(rest.size(), in_request));
      calls.add(cluster->loop(), read_some_offsets(channel.get(), version, some, reading, found));
      rest = rest.subspan(some.size());
    }
    for (client::ClientResult<void>& read : co_await calls) CO_TRY(std::move(read));
  }
  co_return {};
}

rt::Task<client::ClientResult<TopicErrors>> commit_once(client::Cluster* own, GroupCommit commit) {
  wire::OffsetCommitRequest request;
  request.group_id = std::move(commit.group);
  request.unknown_tags = wire::copied_offset_tags(commit.copied);
  if (commit.last) request.unknown_tags.push_back({.tag = wire::kLastCopyTag, .bytes = {}});
  for (auto& [id, committed] : commit.offsets) {
    auto& partition = wire::entry_of_topic(request.topics, id.topic).partitions.emplace_back();
    partition.partition_index = id.partition;
    partition.committed_offset = committed.offset;
    partition.committed_metadata = std::move(committed.metadata);
    if (!committed.transactional) continue;
    partition.unknown_tags.push_back({.tag = wire::kTransactionalOffsetTag, .bytes = {}});
  }
  const auto response = CO_TRY(co_await own->call_broker<wire::OffsetCommitResponse>(
      commit.coordinator, std::move(request), kOffsetsByNameVersion));
  TopicErrors refused;
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != wire::ErrorCode::kNone)
        refused[topic.name] = partition.error_code;
    }
  }
  co_return refused;
}

rt::Task<client::ClientResult<void>> evict_members(client::Cluster* own, base::GroupId group,
                                                   base::BrokerId coordinator) {
  const auto described = CO_TRY(co_await client::GroupAdmin(*own).describe(group));
  wire::LeaveGroupRequest all;
  all.group_id = group;
  for (const client::DescribedMember& member : described.members) {
    if (described.type != "streams") {
      all.members.emplace_back().member_id = member.id;
      continue;
    }
    wire::StreamsGroupHeartbeatRequest one;
    one.group_id = group;
    one.member_id = member.id;
    one.member_epoch = -1;
    CO_TRY(co_await own->call_broker<wire::StreamsGroupHeartbeatResponse>(coordinator,
                                                                          std::move(one)));
  }
  if (all.members.empty()) co_return {};
  CO_TRY(co_await own->call_broker<wire::LeaveGroupResponse>(coordinator, std::move(all)));
  co_return {};
}

rt::Task<client::ClientResult<TopicErrors>> commit_group(client::Cluster* own, GroupCommit commit) {
  const auto is_in_the_way = [&](const auto& one) {
    return one.second == wire::ErrorCode::kGroupSubscribedToTopic &&
           commit.evicts_for.contains(one.first);
  };
  for (int evictions = 0;; ++evictions) {
    TopicErrors refused = CO_TRY(co_await commit_once(own, commit));
    if (evictions == kEvictionsMax || std::ranges::none_of(refused, is_in_the_way))
      co_return refused;
    CO_TRY(co_await evict_members(own, commit.group, commit.coordinator));
  }
}

}  // namespace

std::string group_error_text(const base::GroupId& group, wire::ErrorCode error) {
  return "group " + group.value() + ": " + wire::to_string(error);
}

rt::Task<client::ClientResult<Coordinators>> list_consumer_groups(client::Cluster* cluster,
                                                                  const std::string* pattern) {
  const std::vector<client::ListedGroup> listed =
      CO_TRY(co_await client::GroupAdmin(*cluster).list());
  Coordinators groups;
  for (const client::ListedGroup& group : listed) {
    const bool consumes = group.protocol_type.empty() || group.protocol_type == "consumer" ||
                          group.protocol_type == "streams";
    if (consumes) groups[group.id] = group.coordinator;
  }
  if (pattern != nullptr) co_await keep_chosen(&cluster->loop(), *pattern, &groups);
  co_return groups;
}

rt::Task<client::ClientResult<Coordinators>> find_coordinators(client::Cluster* own,
                                                               std::vector<base::GroupId> groups) {
  Coordinators found;
  std::set<base::BrokerId> brokers;
  for (std::size_t from = 0; from < groups.size(); from += kGroupsInRequestMax) {
    std::vector<std::string> keys;
    for (std::size_t i = from; i < std::min(groups.size(), from + kGroupsInRequestMax); ++i) {
      keys.push_back(groups[i].value());
    }
    const auto response = CO_TRY(co_await client::find_coordinator(
        own, client::CoordinatorOf::kGroup, std::move(keys), own->default_deadline()));
    for (const auto& told : response.coordinators) {
      if (told.error_code != wire::ErrorCode::kNone) continue;
      found[base::GroupId(told.key)] = told.node_id;
      brokers.insert(told.node_id);
    }
  }
  for (const base::BrokerId broker : brokers) {
    if (co_await own->channel(broker)) continue;
    CO_TRY(co_await own->refresh(std::nullopt, own->default_deadline()));
    break;
  }
  co_return found;
}

client::ClientResult<void> ReadOffsets::check() const {
  if (failure) return std::unexpected(*failure);
  if (group_errors.empty()) return {};
  const auto& [group, error] = *group_errors.begin();
  return client::fail(error, group_error_text(group, error));
}

rt::Task<ReadOffsets> read_offsets(client::Cluster* cluster,
                                   client::ClientResult<Coordinators> groups, OffsetReading reading,
                                   std::optional<CachedGroups> told) {
  if (!groups) co_return ReadOffsets{.failure = groups.error(), .told = std::move(told)};
  std::map<base::BrokerId, std::vector<base::GroupId>> by_coordinator;
  for (const auto& [group, coordinator] : *groups) by_coordinator[coordinator].push_back(group);
  if (told) std::erase_if(*told, [&](const auto& one) { return !groups->contains(one.first); });
  ReadOffsets found{.told = std::move(told)};
  rt::CallAll<client::ClientResult<void>> calls(cluster->loop());
  for (auto& [coordinator, asked] : by_coordinator) {
    calls.add(cluster->loop(),
              read_offsets_at(cluster, coordinator, std::move(asked), reading, &found));
  }
  for (client::ClientResult<void>& read : co_await calls) {
    if (!read) found.failure = std::move(read.error());
  }
  co_return found;
}

rt::Task<std::vector<client::ClientResult<TopicErrors>>> commit_offsets(
    client::Cluster* own, std::vector<GroupCommit> commits) {
  std::vector<client::ClientResult<TopicErrors>> results;
  while (results.size() < commits.size()) {
    rt::CallAll<client::ClientResult<TopicErrors>> calls(own->loop());
    const std::size_t end = std::min(commits.size(), results.size() + kGroupRequestsAtOnce);
    for (std::size_t i = results.size(); i < end; ++i) {
      calls.add(own->loop(), commit_group(own, std::move(commits[i])));
    }
    for (auto& result : co_await calls) results.push_back(std::move(result));
  }
  co_return results;
}

}  // namespace moldau::linker
