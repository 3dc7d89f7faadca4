// AlterShareGroupOffsets and DeleteShareGroupOffsets. Order of checks as in KafkaApis.scala and
// GroupCoordinatorService.java (4.4).
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "apis/may.h"
#include "apis/share/share_offsets.h"
#include "apis/share/share_work.h"
#include "base/text.h"
#include "controller_server/admin_changes.h"
#include "wire/copied_offsets.h"

namespace moldau::broker {
namespace {

template <class Part>
void set_share_error(Part& part, wire::ErrorCode error, std::string_view message = {}) {
  part.error_code = error;
  part.error_message = message.empty() ? share_error_text(error) : message;
}

// True when the response is a refusal.
template <class Response>
bool refuses_share_change(ApiContext& shard, const RequestContext& context, Operation operation,
                          const base::GroupId& group, Response& response) {
  if (const std::string_view why = why_no_share_groups(shard); !why.empty()) {
    set_share_error(response, wire::ErrorCode::kUnsupportedVersion, why);
  } else if (!may(shard, context, operation, group)) {
    set_share_error(response, wire::ErrorCode::kGroupAuthorizationFailed);
  } else if (group.empty()) {
    set_share_error(response, wire::ErrorCode::kInvalidGroupId, "The group id is invalid.");
  }
  return response.error_code != wire::ErrorCode::kNone;
}

template <class Response>
Response failed_share_change(const coord::ShareOutcome& outcome) {
  Response response;
  set_share_error(response, outcome.error_code, outcome.error_message.value_or(""));
  return response;
}

// Gives the response its topics and partitions. Of a partition that is named twice the last counts.
coord::ShareReset checked_reset(ApiContext& shard, const RequestContext& context,
                                const wire::AlterShareGroupOffsetsRequest& request,
                                wire::AlterShareGroupOffsetsResponse& response) {
  const ImagePtr image = shard.image();
  std::map<base::TopicIdPartition, base::Offset> starts;
  for (const auto& topic : request.topics) {
    const bool allowed = may(shard, context, Operation::kRead, topic.topic_name);
    const metadata::Topic* known = allowed ? image->topic(topic.topic_name.view()) : nullptr;
    auto& told = response.responses.emplace_back();
    told.topic_name = topic.topic_name;
    if (known != nullptr) told.topic_id = known->id;
    for (const auto& asked : topic.partitions) {
      auto& partition = told.partitions.emplace_back();
      partition.partition_index = asked.partition_index;
      if (!allowed) {
        set_share_error(partition, wire::ErrorCode::kTopicAuthorizationFailed);
      } else if (known == nullptr || known->partitions.find(asked.partition_index) == nullptr) {
        set_share_error(partition, wire::ErrorCode::kUnknownTopicOrPartition);
      } else if (asked.start_offset < base::kNoOffset) {
        set_share_error(partition, wire::ErrorCode::kInvalidRequest,
                        "A start offset is at least 0, or -1 for share.auto.offset.reset.");
      } else {
        starts[{.topic_id = known->id, .partition = asked.partition_index}] = asked.start_offset;
      }
    }
  }
  coord::ShareReset reset;
  for (const auto& [place, offset] : starts)
    reset.starts.push_back({.place = place, .offset = offset});
  return reset;
}

// A link copies start offsets every second, so the audit trail leaves them out.
bool is_by_link(const ApiContext& shard, const RequestContext& context,
                const wire::UnknownTags& tags) {
  return wire::marks_copied_offsets(tags) &&
         shard.authorizer().allows(context, Operation::kClusterAction, ResourceType::kCluster,
                                   kClusterResource);
}

// Null when all partitions of the topic were done.
const ShareStateResult* failure_in(const ShareChange& change, const base::TopicId& topic) {
  const auto found =
      change.failures.lower_bound({.topic_id = topic, .partition = base::PartitionIndex(0)});
  return found != change.failures.end() && found->first.topic_id == topic ? &found->second
                                                                          : nullptr;
}

}  // namespace

rt::Task<wire::AlterShareGroupOffsetsResponse> handle_alter_share_offsets(
    ApiContext* shard, RequestContext context, wire::AlterShareGroupOffsetsRequest request) {
  wire::AlterShareGroupOffsetsResponse response;
  const base::GroupId& group = request.group_id;
  if (refuses_share_change(*shard, context, Operation::kRead, group, response)) co_return response;
  const bool by_link = is_by_link(*shard, context, request.unknown_tags);
  coord::ShareReset reset = checked_reset(*shard, context, request, response);
  reset.by_link = by_link;
  const ShareChange change =
      co_await change_share_group(shard, {.group_id = group, .what = std::move(reset)});
  std::map<base::TopicIdPartition, base::Offset> tried;
  for (const coord::ShareStart& start : change.outcome.work.to_initialize) {
    tried.emplace(start.place, start.offset);
  }
  AdminChanges changes;
  for (auto& topic : response.responses) {
    // The group begins to use a topic's new state only when all of it is stored.
    const ShareStateResult* failure = failure_in(change, topic.topic_id);
    std::string offsets;
    for (auto& partition : topic.partitions) {
      if (partition.error_code != wire::ErrorCode::kNone) continue;
      const base::TopicIdPartition place{.topic_id = topic.topic_id,
                                         .partition = partition.partition_index};
      const auto start = tried.find(place);
      if (start == tried.end()) {
        set_share_error(partition, wire::ErrorCode::kUnknownTopicOrPartition);
        continue;
      }
      if (failure != nullptr) set_share_error(partition, failure->error, failure->message);
      if (change.failures.contains(place)) continue;
      base::append_listed(offsets, fmt::format("{}-{}={}", topic.topic_name.value(),
                                               place.partition.value(), start->second.value()));
    }
    if (offsets.empty() || by_link) continue;
    changes.add("set the offsets of share group " + group.value() + ": " + offsets);
  }
  tell(shard->admin_log(), context, changes);
  // Clients repeat the request only after an error of the whole.
  for (const auto& [place, failure] : change.failures) {
    if (failure.error != wire::ErrorCode::kCoordinatorNotAvailable) continue;
    response.responses.clear();
    set_share_error(response, failure.error, failure.message);
    co_return response;
  }
  if (change.outcome.error_code == wire::ErrorCode::kNone) co_return response;
  co_return failed_share_change<wire::AlterShareGroupOffsetsResponse>(change.outcome);
}

rt::Task<wire::DeleteShareGroupOffsetsResponse> handle_delete_share_offsets(
    ApiContext* shard, RequestContext context, wire::DeleteShareGroupOffsetsRequest request) {
  wire::DeleteShareGroupOffsetsResponse response;
  const base::GroupId& group = request.group_id;
  if (refuses_share_change(*shard, context, Operation::kDelete, group, response))
    co_return response;
  const ImagePtr image = shard->image();
  std::set<base::TopicId> ids;
  for (const auto& topic : request.topics) {
    auto& told = response.responses.emplace_back();
    told.topic_name = topic.topic_name;
    const metadata::Topic* known = image->topic(topic.topic_name.view());
    if (!may(*shard, context, Operation::kRead, topic.topic_name)) {
      set_share_error(told, wire::ErrorCode::kTopicAuthorizationFailed);
    } else if (known == nullptr) {
      set_share_error(told, wire::ErrorCode::kUnknownTopicOrPartition);
    } else {
      ids.insert(known->id);
    }
  }
  const ShareChange change = co_await change_share_group(
      shard, {.group_id = group,
              .what = coord::ShareRemoval{.topics = std::vector(ids.begin(), ids.end())}});
  ids.clear();
  for (const auto& place : change.outcome.work.to_delete) ids.insert(place.topic_id);
  AdminChanges changes;
  for (auto& told : response.responses) {
    if (told.error_code != wire::ErrorCode::kNone) continue;
    const base::TopicId id = image->topic(told.topic_name.view())->id;
    if (!ids.contains(id)) {
      set_share_error(told, wire::ErrorCode::kUnknownTopicOrPartition,
                      "There is no offset information to delete.");
      continue;
    }
    told.topic_id = id;
    // Also after a failure the group has let go of them.
    changes.add("deleted the offsets of share group " + group.value() + " in topic " +
                told.topic_name.value());
    if (const ShareStateResult* failure = failure_in(change, id)) {
      set_share_error(told, failure->error, failure->message);
    }
  }
  tell(shard->admin_log(), context, changes);
  if (change.outcome.error_code == wire::ErrorCode::kNone) co_return response;
  co_return failed_share_change<wire::DeleteShareGroupOffsetsResponse>(change.outcome);
}

}  // namespace moldau::broker
