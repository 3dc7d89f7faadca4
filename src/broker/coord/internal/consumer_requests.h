// The requests of a group of the consumer protocol: ConsumerGroupHeartbeat, those of its classic
// members, and ConsumerGroupDescribe. Checks come in Kafka's order. Pure; one loop. Source:
// GroupMetadataManager.java, GroupCoordinatorService.java (4.4).
#pragma once

#include "coord/internal/step.h"

namespace moldau::coord {

struct Shard;

void consumer_heartbeat(Shard& shard, Step& step, const Caller& caller,
                        const wire::ConsumerGroupHeartbeatRequest& request, RegexMatch& match);

// Only for a consumer group; the JoinGroup only for one with members.
void join_consumer_group(Shard& shard, Step& step, const Caller& caller,
                         const wire::JoinGroupRequest& request, const std::string& fresh_id);
void sync_consumer_group(Shard& shard, Step& step, const Caller& caller,
                         const wire::SyncGroupRequest& request);
void beat_in_consumer_group(Shard& shard, Step& step, const Caller& caller,
                            const wire::HeartbeatRequest& request);
// Adds an entry for each to `response`.
void leave_consumer_group(Shard& shard, Step& step, const base::GroupId& id,
                          const std::vector<wire::LeaveGroupRequest::MemberIdentity>& identities,
                          wire::LeaveGroupResponse& response);

[[nodiscard]] wire::ConsumerGroupDescribeResponse describe_consumer_groups(
    const Shard& shard, const wire::ConsumerGroupDescribeRequest& request);

}  // namespace moldau::coord
