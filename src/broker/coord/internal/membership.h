// JoinGroup, SyncGroup, Heartbeat and LeaveGroup, each decided in Kafka's order of checks. Pure;
// one loop. Source: GroupMetadataManager.java, classicGroupJoin(), classicGroupSync(),
// classicGroupHeartbeat(), classicGroupLeave(), and GroupCoordinatorService.java (4.4).
#pragma once

#include "coord/internal/step.h"

namespace moldau::coord {

struct Shard;

void join_group(Shard& shard, Step& step, const Caller& caller,
                const wire::JoinGroupRequest& request);
void sync_group(Shard& shard, Step& step, const Caller& caller,
                const wire::SyncGroupRequest& request);
void heartbeat(Shard& shard, Step& step, const Caller& caller,
               const wire::HeartbeatRequest& request);
void leave_group(Shard& shard, Step& step, const Caller& caller,
                 const wire::LeaveGroupRequest& request);

}  // namespace moldau::coord
