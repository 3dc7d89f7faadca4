#include "coord/internal/groups.h"

#include <set>
#include <string>
#include <utility>

#include "base/heap_bytes.h"
#include "base/text.h"
#include "coord/internal/consumer_step.h"
#include "coord/internal/offsets.h"
#include "coord/internal/shard.h"
#include "coord/internal/share_groups.h"
#include "coord/internal/streams_step.h"

namespace moldau::coord {
namespace {

using wire::ErrorCode;

// From version 6 a group that does not exist is an error (KIP-1043).
constexpr std::int16_t kDescribeNotFoundVersion = 6;

std::string trimmed_lower(std::string_view text) {
  return base::lower(base::trim(text, base::kWhitespace));
}

// An empty filter lets everything pass.
class Filter {
 public:
  explicit Filter(const std::vector<std::string>& words) {
    for (const std::string& word : words) words_.insert(trimmed_lower(word));
    // Kafka's filter spells this state otherwise than its responses.
    if (words_.contains("not_ready")) words_.insert("notready");
  }
  [[nodiscard]] bool passes(std::string_view word) const {
    return words_.empty() || words_.contains(trimmed_lower(word));
  }

 private:
  std::set<std::string> words_;
};

GroupStatus status_of(const Shard& shard, const base::GroupId& id, const StoredGroup* stored) {
  GroupStatus status;
  if (stored == nullptr) return status;
  status.exists = true;
  status.type = stored->type;
  if (stored->type == GroupType::kConsumer) {
    status.consumers = &shard.durable.entry(id)->consumer_state();
    status.protocol_type = kConsumerProtocolType;
    return status;
  }
  if (stored->type == GroupType::kShare) {
    status.shares = &shard.durable.entry(id)->consumer_state();
    return status;
  }
  if (stored->type == GroupType::kStreams) {
    status.streams = &shard.durable.entry(id)->streams_state();
    return status;
  }
  status.live = shard.live.find(id);
  if (status.live != nullptr) {
    status.state = status.live->state();
    if (const auto& type = status.live->protocol_type()) status.protocol_type = *type;
    status.state_since = status.live->state_since();
  } else if (stored->metadata != nullptr) {
    status.protocol_type = stored->metadata->protocol_type;
    status.state_since = stored->metadata->current_state_timestamp;
  }
  return status;
}

// What ListGroups shows as the state.
std::string_view state_name(const GroupStatus& status) {
  if (status.consumers != nullptr) return to_string(status.consumers->state());
  if (status.shares != nullptr) return share_group_state(*status.shares);
  return status.streams != nullptr ? to_string(status.streams->state()) : to_string(status.state);
}

std::string_view protocol_type_name(const GroupStatus& status) {
  switch (status.type) {
    case GroupType::kClassic:
      return status.protocol_type;
    case GroupType::kConsumer:
      return kConsumerProtocolType;
    case GroupType::kShare:
      return "share";
    case GroupType::kStreams:
      return "streams";
  }
  return {};
}

void describe_members(const ClassicGroup& group,
                      wire::DescribeGroupsResponse::DescribedGroup& described) {
  const bool stable = group.is(GroupState::kStable);
  if (stable) described.protocol_data = group.protocol().value_or("");
  described.members.reserve(group.members().size());
  for (const auto& [id, member] : group.members()) {
    auto& one = described.members.emplace_back();
    one.member_id = id;
    one.group_instance_id = member.instance_id;
    one.client_id = member.client_id;
    one.client_host = member.client_host;
    if (stable) one.member_metadata = member.metadata(described.protocol_data);
    one.member_assignment = member.assignment;
  }
}

ErrorCode check_delete(const GroupStatus& status) {
  if (!status.exists) return ErrorCode::kGroupIdNotFound;
  // The driver has had its state deleted; a member has come and gone since.
  if (status.shares != nullptr && !status.shares->share_topics().empty()) {
    return ErrorCode::kNonEmptyGroup;
  }
  return status.is_empty() ? ErrorCode::kNone : ErrorCode::kNonEmptyGroup;
}

}  // namespace

GroupStatus status_of(const Shard& shard, const base::GroupId& id) {
  return status_of(shard, id, shard.durable.group(id));
}

wire::ListGroupsResponse list_groups(const Shard& shard, const wire::ListGroupsRequest& request) {
  const Filter states(request.states_filter);
  const Filter types(request.types_filter);
  wire::ListGroupsResponse response;
  for (const auto& [id, entry] : shard.durable.groups()) {
    const GroupStatus status = status_of(shard, id, entry.shown());
    if (!status.exists || !states.passes(state_name(status)) ||
        !types.passes(to_string(status.type))) {
      continue;
    }
    auto& listed = response.groups.emplace_back();
    listed.group_id = id;
    listed.protocol_type = protocol_type_name(status);
    listed.group_state = state_name(status);
    listed.group_type = to_string(status.type);
  }
  return response;
}

wire::DescribeGroupsResponse describe_groups(const Shard& shard,
                                             const wire::DescribeGroupsRequest& request,
                                             std::int16_t version) {
  wire::DescribeGroupsResponse response;
  for (const base::GroupId& id : request.groups) {
    auto& described = response.groups.emplace_back();
    described.group_id = id;
    const GroupEntry* entry = shard.durable.entry(id);
    const GroupStatus status = status_of(shard, id, entry == nullptr ? nullptr : entry->shown());
    if (!status.exists || status.type != GroupType::kClassic) {
      described.group_state = "Dead";
      if (version < kDescribeNotFoundVersion) continue;
      described.error_code = ErrorCode::kGroupIdNotFound;
      described.error_message =
          "Group " + id.value() + (status.exists ? " is not a classic group." : " not found.");
      continue;
    }
    described.group_state = to_string(status.state);
    described.protocol_type = status.protocol_type;
    if (status.live == nullptr) continue;
    describe_members(*status.live, described);
    const auto& last = status.live->last_rebalance;
    if (last && wire::asks_for_last_rebalance(request.unknown_tags)) {
      described.unknown_tags.push_back(to_tag(*last));
    }
  }
  return response;
}

void delete_group(Shard& shard, Step& step, const base::GroupId& id) {
  if (consumer_group(shard, id) != nullptr) return forget_consumer_group(shard, step, id);
  if (share_group(shard, id) != nullptr) return forget_share_group(shard, step, id);
  if (streams_group(shard, id) != nullptr) return forget_streams_group(shard, step, id);
  step.records.push_back(GroupRecord{.group = id, .value = {}});
  step.sequels.push_back(GroupDeleted{.group = id, .live = shard.live.take(id)});
}

void delete_groups(Shard& shard, Step& step, const Caller& caller,
                   const wire::DeleteGroupsRequest& request) {
  wire::DeleteGroupsResponse response;
  for (const base::GroupId& id : request.groups_names) {
    auto& result = response.results.emplace_back();
    result.group_id = id;
    result.error_code = check_delete(status_of(shard, id));
    if (result.error_code != ErrorCode::kNone) continue;
    const GroupEntry* entry = shard.durable.entry(id);
    for (const auto& [topic, partitions] : entry->topics) {
      for (const auto& [partition, timeline] : partitions) {
        if (timeline.latest() == nullptr) continue;
        step.records.push_back(offset_tombstone(id, topic, partition));
        ++shard.totals.offset_deletions;
      }
    }
    delete_group(shard, step, id);
  }
  step.held_back.push_back({.token = caller.token, .response = std::move(response)});
}

namespace {

// Without its offsets. What the members say of themselves is in the group's record and, while they
// are here, in its soft state too.
std::size_t group_bytes(const StoredGroup* stored, const ClassicGroup* live) {
  std::size_t bytes = base::map_entry_bytes<DurableState::Groups>();
  std::size_t told = 0;
  if (stored != nullptr && stored->metadata != nullptr) {
    const auto& members = stored->metadata->members;
    bytes += base::heap_bytes(sizeof(wire::GroupMetadataValue));
    for (const auto& member : members) {
      told += member.subscription.size() + member.assignment.size();
    }
    bytes += members.size() * sizeof(members.front()) + told;
  }
  if (live != nullptr) {
    bytes += base::heap_bytes(sizeof(ClassicGroup)) + told +
             live->members().size() * base::map_entry_bytes<ClassicGroup::Members>();
  }
  return bytes;
}

void count_consumer_group(const ConsumerGroup& group, GroupMetrics& metrics) {
  metrics.members += group.members().size();
  metrics.memory_bytes += base::heap_bytes(sizeof(ConsumerGroup)) + group.bytes();
  switch (group.state()) {
    case ConsumerGroupState::kEmpty:
      ++metrics.consumer_groups_empty;
      break;
    case ConsumerGroupState::kAssigning:
      ++metrics.consumer_groups_assigning;
      break;
    case ConsumerGroupState::kReconciling:
      ++metrics.consumer_groups_reconciling;
      break;
    case ConsumerGroupState::kStable:
      ++metrics.consumer_groups_stable;
      break;
  }
}

void count_share_group(const ConsumerGroup& group, GroupMetrics& metrics) {
  metrics.members += group.members().size();
  metrics.memory_bytes += base::heap_bytes(sizeof(ConsumerGroup)) + group.bytes();
  ++(group.members().empty() ? metrics.share_groups_empty : metrics.share_groups_stable);
}

void count_streams_group(const StreamsGroup& group, GroupMetrics& metrics) {
  metrics.members += group.members().size();
  metrics.memory_bytes += base::heap_bytes(sizeof(StreamsGroup)) + group.bytes();
  ++metrics.streams_groups.at(static_cast<std::size_t>(group.state()));
}

}  // namespace

GroupMetrics metrics_of(const Shard& shard) {
  GroupMetrics metrics;
  for (const auto& [id, entry] : shard.durable.groups()) {
    const GroupStatus status = status_of(shard, id, entry.group.latest());
    if (!status.exists) continue;
    ++metrics.groups;
    metrics.memory_bytes += group_bytes(entry.group.latest(), status.live);
    if (status.consumers != nullptr) count_consumer_group(*status.consumers, metrics);
    if (status.shares != nullptr) count_share_group(*status.shares, metrics);
    if (status.streams != nullptr) count_streams_group(*status.streams, metrics);
    if (status.type != GroupType::kClassic) continue;
    if (status.live != nullptr) metrics.members += status.live->members().size();
    switch (status.state) {
      case GroupState::kEmpty:
        ++metrics.groups_empty;
        break;
      case GroupState::kPreparingRebalance:
        ++metrics.groups_preparing_rebalance;
        break;
      case GroupState::kCompletingRebalance:
        ++metrics.groups_completing_rebalance;
        break;
      case GroupState::kStable:
        ++metrics.groups_stable;
        break;
    }
  }
  metrics.offsets = shard.durable.offset_count();
  metrics.memory_bytes += metrics.offsets * base::map_entry_bytes<GroupEntry::Partitions>();
  metrics.batches_in_flight = shard.appends.entries.size();
  metrics.rebalances_completed = shard.totals.rebalances_completed;
  metrics.consumer_rebalances = shard.totals.consumer_rebalances;
  metrics.streams_rebalances = shard.totals.streams_rebalances;
  metrics.share_rebalances = shard.totals.share_rebalances;
  metrics.offset_commits = shard.totals.offset_commits;
  metrics.offset_expirations = shard.totals.offset_expirations;
  metrics.offset_deletions = shard.totals.offset_deletions;
  return metrics;
}

}  // namespace moldau::coord
