// ListGroups, DescribeGroups, DeleteGroups and the metrics: groups as others see them. Pure; one
// loop. Source: GroupMetadataManager.java, listGroups(), describeGroups(),
// GroupCoordinatorShard.java, deleteGroups() (4.4).
#pragma once

#include <string_view>

#include "coord/internal/classic_group.h"
#include "coord/internal/consumer_group.h"
#include "coord/internal/record.h"
#include "coord/internal/step.h"
#include "coord/internal/streams_group.h"

namespace moldau::coord {

struct Shard;
struct StoredGroup;

// What is known of a group, from its soft state or, without one, from its record. Valid until the
// shard changes.
struct GroupStatus {
  bool exists = false;
  GroupType type = GroupType::kClassic;
  GroupState state = GroupState::kEmpty;  // of a classic group
  std::string_view protocol_type;
  base::Timestamp state_since{-1};           // -1: not known, or a simple group
  const ClassicGroup* live = nullptr;        // null: a classic group without members
  const ConsumerGroup* consumers = nullptr;  // of a consumer group
  const ConsumerGroup* shares = nullptr;     // of a share group
  const StreamsGroup* streams = nullptr;     // of a streams group

  [[nodiscard]] std::size_t member_count() const {
    if (streams != nullptr) return streams->members().size();
    if (consumers != nullptr) return consumers->members().size();
    if (shares != nullptr) return shares->members().size();
    return live != nullptr ? live->members().size() : 0;
  }
  // Without members.
  [[nodiscard]] bool is_empty() const {
    if (streams != nullptr) return streams->members().empty();
    if (consumers != nullptr) return consumers->members().empty();
    if (shares != nullptr) return shares->members().empty();
    return state == GroupState::kEmpty;
  }
  [[nodiscard]] bool is_subscribed_to(const base::TopicName& topic) const {
    if (streams != nullptr) return !is_empty() && streams->reader_of(topic.view()) != nullptr;
    if (consumers != nullptr) return consumers->topics().contains(topic.view());
    return type != GroupType::kClassic || (live != nullptr && live->is_subscribed_to(topic));
  }
  // Of other protocols nobody can tell what the members read.
  [[nodiscard]] bool knows_topics() const {
    return streams != nullptr || protocol_type == kConsumerProtocolType;
  }
};
// The latest state.
[[nodiscard]] GroupStatus status_of(const Shard& shard, const base::GroupId& id);

[[nodiscard]] wire::ListGroupsResponse list_groups(const Shard& shard,
                                                   const wire::ListGroupsRequest& request);
[[nodiscard]] wire::DescribeGroupsResponse describe_groups(
    const Shard& shard, const wire::DescribeGroupsRequest& request, std::int16_t version);
void delete_groups(Shard& shard, Step& step, const Caller& caller,
                   const wire::DeleteGroupsRequest& request);
// The tombstone of the group; its soft state goes with it.
void delete_group(Shard& shard, Step& step, const base::GroupId& id);
[[nodiscard]] GroupMetrics metrics_of(const Shard& shard);

}  // namespace moldau::coord
