// Reads the committed offsets of many groups at once, and commits those that have changed.
#include "linker/group_copier.h"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "base/result.h"
#include "client/group_admin.h"
#include "linker/link_pattern.h"
#include "wire/find_coordinator_request.h"
#include "wire/find_coordinator_response.h"
#include "wire/offset_commit_request.h"
#include "wire/offset_commit_response.h"
#include "wire/offset_fetch_request.h"
#include "wire/offset_fetch_response.h"

namespace moldau::linker {
namespace {

using client::ClientResult;
using OffsetsByGroup = std::map<base::GroupId, GroupOffsets>;

constexpr std::int16_t kStableOffsetsVersion = 7;
constexpr std::int16_t kManyGroupsVersion = 8;
constexpr std::int16_t kOffsetsByNameVersion = 9;
constexpr std::size_t kGroupsInRequestMax = 500;

std::unexpected<client::ClientError> group_refusal(const base::GroupId& group,
                                                   wire::ErrorCode error) {
  return client::fail(error, "group " + group.value() + ": " + wire::to_string(error));
}

// Offsets of a transaction that has not ended are an error, and come with a later try.
template <class Topics>
ClientResult<void> take_committed(const base::GroupId& group, wire::ErrorCode error,
                                  const Topics& topics, OffsetsByGroup& found) {
  if (error == wire::ErrorCode::kGroupIdNotFound) return {};
  ClientResult<void> outcome;
  if (error != wire::ErrorCode::kNone) outcome = group_refusal(group, error);
  for (const auto& topic : topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != wire::ErrorCode::kNone) {
        outcome = group_refusal(group, partition.error_code);
      } else if (partition.committed_offset >= base::Offset(0)) {
        found[group][{.topic = topic.name, .partition = partition.partition_index}] = {
            .offset = partition.committed_offset,
            .metadata = partition.metadata.value_or(""),
            .has_epoch = partition.committed_leader_epoch != base::kNoLeaderEpoch};
      }
    }
  }
  return outcome;
}

// What can be had is in `found`, also with an error.
rt::Task<ClientResult<void>> fetch_committed(client::Cluster* cluster, base::BrokerId coordinator,
                                             std::vector<base::GroupId> groups,
                                             OffsetsByGroup* found) {
  const auto channel = CO_TRY(co_await cluster->channel(coordinator));
  const std::int16_t version =
      channel->common_version(wire::ApiKey::kOffsetFetch, 2, kOffsetsByNameVersion)
          .value_or(kOffsetsByNameVersion);
  const std::size_t at_once = version >= kManyGroupsVersion ? kGroupsInRequestMax : 1;
  ClientResult<void> outcome;
  for (std::size_t from = 0; from < groups.size(); from += at_once) {
    wire::OffsetFetchRequest request;
    request.require_stable = version >= kStableOffsetsVersion;
    if (version < kManyGroupsVersion) {
      request.group_id = groups[from];
      request.topics.reset();
    }
    for (std::size_t i = from; at_once > 1 && i < std::min(groups.size(), from + at_once); ++i) {
      request.groups.emplace_back().group_id = groups[i];
      request.groups.back().topics.reset();
    }
    const auto response =
        CO_TRY(co_await channel->call<wire::OffsetFetchResponse>(std::move(request), version));
    if (version < kManyGroupsVersion && response.topics.size() + response.groups.size() > 0) {
      auto taken = take_committed(groups[from], response.error_code, response.topics, *found);
      if (!taken) outcome = std::move(taken);
    } else if (response.error_code != wire::ErrorCode::kNone) {
      outcome = group_refusal(groups[from], response.error_code);
    }
    for (const auto& group : response.groups) {
      auto taken = take_committed(group.group_id, group.error_code, group.topics, *found);
      if (!taken) outcome = std::move(taken);
    }
  }
  co_return outcome;
}

// Of all groups when there is no pattern.
rt::Task<ClientResult<void>> fetch_all_committed(client::Cluster* cluster,
                                                 const std::string* pattern,
                                                 OffsetsByGroup* found) {
  const std::vector<client::ListedGroup> listed =
      CO_TRY(co_await client::GroupAdmin(*cluster).list());
  std::map<base::BrokerId, std::vector<base::GroupId>> by_coordinator;
  std::vector<bool> chosen(listed.size(), true);
  if (pattern != nullptr) {
    std::vector<std::string_view> ids;
    ids.reserve(listed.size());
    for (const client::ListedGroup& group : listed) ids.push_back(group.id.view());
    chosen = co_await chosen_by(&cluster->loop(), *pattern, std::move(ids));
  }
  for (std::size_t i = 0; i < listed.size(); ++i) {
    const client::ListedGroup& group = listed[i];
    const bool consumes = group.protocol_type.empty() || group.protocol_type == "consumer" ||
                          group.protocol_type == "streams";
    if (consumes && chosen[i]) {
      by_coordinator[group.coordinator].push_back(group.id);
    }
  }
  ClientResult<void> outcome;
  for (auto& [coordinator, groups] : by_coordinator) {
    auto fetched = co_await fetch_committed(cluster, coordinator, std::move(groups), found);
    if (!fetched) outcome = std::move(fetched);
  }
  co_return outcome;
}

rt::Task<ClientResult<base::BrokerId>> coordinator_of(client::Cluster* own, base::GroupId group) {
  wire::FindCoordinatorRequest request;
  request.coordinator_keys.push_back(group.value());
  const auto response = CO_TRY(co_await own->call_any<wire::FindCoordinatorResponse>(
      std::move(request), own->default_deadline()));
  if (response.coordinators.empty())
    co_return group_refusal(group, wire::ErrorCode::kNotCoordinator);
  const auto& told = response.coordinators.front();
  if (told.error_code != wire::ErrorCode::kNone) co_return group_refusal(group, told.error_code);
  if (!co_await own->channel(told.node_id)) {
    CO_TRY(co_await own->refresh(std::nullopt, own->default_deadline()));
  }
  co_return told.node_id;
}

// Without leader epochs, which are another cluster's. False when the group has members.
rt::Task<ClientResult<bool>> commit_for(client::Cluster* own, base::BrokerId coordinator,
                                        base::GroupId group, GroupOffsets offsets) {
  if (offsets.empty()) co_return true;
  wire::OffsetCommitRequest request;
  request.group_id = group;
  for (auto& [id, committed] : offsets) {
    if (request.topics.empty() || request.topics.back().name != id.topic) {
      request.topics.emplace_back().name = id.topic;
    }
    auto& partition = request.topics.back().partitions.emplace_back();
    partition.partition_index = id.partition;
    partition.committed_offset = committed.offset;
    partition.committed_metadata = std::move(committed.metadata);
  }
  const auto response = CO_TRY(co_await own->call_broker<wire::OffsetCommitResponse>(
      coordinator, std::move(request), kOffsetsByNameVersion));
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code == wire::ErrorCode::kUnknownMemberId) co_return false;
      if (partition.error_code != wire::ErrorCode::kNone) {
        co_return group_refusal(group, partition.error_code);
      }
    }
  }
  co_return true;
}

// What a consumer has committed here is not taken back: its group has moved here, and has read on.
// Not every client commits an epoch, so only an offset that is still as `copied` may move back.
rt::Task<ClientResult<bool>> commit_news(client::Cluster* own, base::GroupId group,
                                         GroupOffsets news, GroupOffsets copied) {
  const base::BrokerId coordinator = CO_TRY(co_await coordinator_of(own, group));
  OffsetsByGroup here;
  std::vector<base::GroupId> asked{group};
  CO_TRY(co_await fetch_committed(own, coordinator, std::move(asked), &here));
  const GroupOffsets& known = here[group];
  std::erase_if(news, [&](const auto& one) {
    const auto at = known.find(one.first);
    if (at == known.end()) return false;
    const auto last = copied.find(one.first);
    const bool ours =
        !at->second.has_epoch && last != copied.end() && last->second.offset == at->second.offset;
    return at->second == one.second || (!ours && at->second.offset >= one.second.offset);
  });
  co_return co_await commit_for(own, coordinator, std::move(group), std::move(news));
}

// -1 for a partition that is not among them.
base::Offset end_among(const links::EndsByTopic& ends, const base::TopicPartition& id) {
  const auto topic = ends.find(id.topic);
  const auto index = static_cast<std::size_t>(id.partition.value());
  return topic == ends.end() || index >= topic->second.size() ? base::kNoOffset
                                                              : topic->second[index];
}

}  // namespace

rt::Task<std::string> GroupCopier::copy(client::Cluster* source, client::Cluster* own,
                                        std::string groups, links::EndsByTopic ends) {
  const bool all = std::exchange(recheck_, false);
  OffsetsByGroup at_source;
  const ClientResult<void> fetched = co_await fetch_all_committed(source, &groups, &at_source);
  std::string problem =
      fetched ? "" : "The source does not tell committed offsets: " + fetched.error().message;
  std::erase_if(copied_, [&](const auto& known) { return !at_source.contains(known.first); });
  for (auto& [group, offsets] : at_source) {
    GroupOffsets news;
    const GroupOffsets& before = copied_[group];
    for (auto& [id, committed] : offsets) {
      const base::Offset end = end_among(ends, id);
      const GroupOffset capped{.offset = std::min(committed.offset, end),
                               .metadata = std::move(committed.metadata)};
      const auto known = before.find(id);
      if (end >= base::Offset(0) && (all || known == before.end() || known->second != capped)) {
        news.emplace(id, capped);
      }
    }
    if (news.empty()) continue;
    const ClientResult<bool> done = co_await commit_news(own, group, news, before);
    if (!done && problem.empty()) {
      problem = "Offsets cannot be committed here: " + done.error().message;
    }
    if (own->closing()) break;
    if (!done.value_or(false)) continue;
    for (auto& [id, committed] : news) copied_[group][id] = std::move(committed);
  }
  co_return problem;
}

rt::Task<std::map<base::TopicName, std::string>> cap_group_offsets(client::Cluster* own,
                                                                   links::EndsByTopic ends) {
  OffsetsByGroup all;
  const ClientResult<void> fetched = co_await fetch_all_committed(own, nullptr, &all);
  std::map<base::TopicName, std::string> problems;
  if (!fetched) {
    for (const auto& [topic, offsets] : ends) problems[topic] = fetched.error().message;
    co_return problems;
  }
  for (auto& [group, offsets] : all) {
    GroupOffsets capped;
    for (const auto& [id, committed] : offsets) {
      const base::Offset end = end_among(ends, id);
      if (end >= base::Offset(0) && committed.offset > end) capped[id] = {.offset = end};
    }
    if (capped.empty()) continue;
    const auto coordinator = co_await coordinator_of(own, group);
    ClientResult<bool> done = false;
    if (coordinator) done = co_await commit_for(own, *coordinator, group, capped);
    if (!coordinator) done = std::unexpected(coordinator.error());
    if (done.value_or(false)) continue;
    // Its offsets would lie among the new writer's records, and it would pass over those.
    const std::string why =
        done ? "the group " + group.value() + " has members; stop them" : done.error().message;
    for (const auto& [id, offset] : capped) problems.try_emplace(id.topic, why);
  }
  co_return problems;
}

}  // namespace moldau::linker
