#include "apis/share/share_work.h"

#include <algorithm>
#include <utility>

#include "apis/append.h"
#include "apis/ask_coordinator.h"
#include "metadata/metadata_version.h"
#include "rt/call_all.h"
#include "wire/known_phrases.h"

namespace moldau::broker {
namespace {

SharePartitionKey share_key_of(const base::GroupId& group, const base::TopicIdPartition& place) {
  return {.group = group, .topic = place.topic_id, .partition = place.partition};
}

// Of the partitions to initialize, and then those to delete.
base::TopicIdPartition share_place_at(const coord::ShareWork& work, std::size_t i) {
  const std::size_t starts = work.to_initialize.size();
  return i < starts ? work.to_initialize[i].place : work.to_delete[i - starts];
}

rt::Task<ShareChange> change_share_group_here(ApiContext* shard, base::TopicIdPartition coordinator,
                                              coord::ShareRequest request) {
  base::GroupId group = request.group_id;
  ShareChange change;
  change.outcome = co_await serve_group(*shard, coordinator, GroupCaller{}, std::move(request));
  if (change.outcome.work.empty()) co_return change;
  co_return co_await do_share_work(shard, coordinator, std::move(group),
                                   std::move(change.outcome.work));
}

bool is_share_group_here(ApiContext& shard, const base::TopicIdPartition& coordinator,
                         const base::GroupId& group) {
  const GroupDriver* driver = shard.groups().find(coordinator);
  if (driver == nullptr) return false;
  const auto reader = driver->reader();
  return reader && (*reader)->share_partitions(group).has_value();
}

}  // namespace

std::string_view why_no_share_groups(const ApiContext& shard) {
  if (shard.image()->feature_level(metadata::kShareFeature) >= metadata::kShareGroupsLevel)
    return {};
  static const std::string kWhy =
      "Share groups are turned off: the cluster's feature share.version is 0. Run: " +
      std::string(wire::kEnableShareGroupsCommand);
  return kWhy;
}

std::string_view share_error_text(wire::ErrorCode error) {
  switch (error) {
    case wire::ErrorCode::kUnknownTopicOrPartition:
      return "This server does not host this topic-partition.";
    case wire::ErrorCode::kTopicAuthorizationFailed:
      return "Topic authorization failed.";
    case wire::ErrorCode::kGroupAuthorizationFailed:
      return "Group authorization failed.";
    default:
      return name(error);
  }
}

rt::Task<ShareChange> do_share_work(ApiContext* shard, base::TopicIdPartition coordinator,
                                    base::GroupId group, coord::ShareWork work) {
  ShareStateClient& states = shard->share_states();
  ShareChange change;
  const std::size_t count = work.to_initialize.size() + work.to_delete.size();
  for (std::size_t from = 0; from < count; from += kSharePartitionsAtOnceMax) {
    const std::size_t end = std::min(count, from + kSharePartitionsAtOnceMax);
    rt::CallAll<ShareStateResult> calls(shard->loop());
    for (std::size_t i = from; i < end; ++i) {
      SharePartitionKey key = share_key_of(group, share_place_at(work, i));
      if (i < work.to_initialize.size()) {
        calls.add(shard->loop(), states.initialize(std::move(key), work.state_epoch,
                                                   work.to_initialize[i].offset));
      } else {
        calls.add(shard->loop(), states.remove(std::move(key)));
      }
    }
    std::vector<ShareStateResult> results = co_await calls;
    for (std::size_t i = from; i < end; ++i) {
      if (results[i - from].error == wire::ErrorCode::kNone) continue;
      change.failures.emplace(share_place_at(work, i), std::move(results[i - from]));
    }
  }
  coord::ShareWorkDone done{.work = work, .failed = {}};
  for (const auto& [place, failure] : change.failures) {
    if (done.failed.empty() || done.failed.back() != place.topic_id) {
      done.failed.push_back(place.topic_id);
    }
  }
  change.outcome =
      co_await serve_group(*shard, coordinator, GroupCaller{},
                           coord::ShareRequest{.group_id = group, .what = std::move(done)});
  change.outcome.work = std::move(work);
  co_return change;
}

rt::Task<ShareChange> change_share_group(ApiContext* shard, coord::ShareRequest request) {
  const auto place = locate_coordinator(*shard, request.group_id);
  if (!place) {
    co_return ShareChange{.outcome = coord::refusal(request, 0, place.error()), .failures = {}};
  }
  co_return co_await rt::call(shard->loop(), place->shard->loop(),
                              change_share_group_here(place->shard, place->id, std::move(request)));
}

rt::Task<wire::DeleteGroupsResponse> delete_groups_here(ApiContext* shard,
                                                        base::TopicIdPartition coordinator,
                                                        GroupCaller caller,
                                                        wire::DeleteGroupsRequest request) {
  wire::DeleteGroupsResponse response;
  for (const base::GroupId& group : std::exchange(request.groups_names, {})) {
    wire::ErrorCode error = wire::ErrorCode::kNone;
    if (is_share_group_here(*shard, coordinator, group)) {
      const ShareChange change = co_await change_share_group_here(
          shard, coordinator, {.group_id = group, .what = coord::ShareRemoval{}});
      error = change.failures.empty() ? change.outcome.error_code
                                      : change.failures.begin()->second.error;
    }
    if (error == wire::ErrorCode::kNone) {
      request.groups_names.push_back(group);
      continue;
    }
    auto& result = response.results.emplace_back();
    result.group_id = group;
    result.error_code = error;
  }
  auto deleted = co_await serve_group(*shard, coordinator, std::move(caller), std::move(request));
  append(response.results, std::move(deleted.results));
  co_return response;
}

}  // namespace moldau::broker
