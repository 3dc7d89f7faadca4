// What can be said against a StreamsGroupHeartbeat before its group is changed. Pure; any loop.
// Source: GroupCoordinatorService.java, GroupMetadataManager.java (4.4).
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "coord/internal/group_error.h"
#include "coord/internal/streams_assignor.h"
#include "coord/internal/streams_layout.h"
#include "wire/streams_group_heartbeat_request.h"

namespace moldau::coord {

// By the request alone.
[[nodiscard]] OrGroupError<void> check_form(const wire::StreamsGroupHeartbeatRequest& request);
// Of a topology that a group is to store.
[[nodiscard]] OrGroupError<void> check_size(const Topology& topology);
// A member whose last response was lost comes with the epoch before, and may go on. `owned`: null
// when the request does not say.
[[nodiscard]] OrGroupError<void> check_epoch(const HeldTasks& held, std::int32_t said,
                                             const TaskCopies* owned);
// The request names only tasks that the topology has.
[[nodiscard]] OrGroupError<void> check_tasks(const wire::StreamsGroupHeartbeatRequest& request,
                                             const StreamsLayout& layout);
[[nodiscard]] OrGroupError<TaskOffsets> task_offsets_in(
    const std::vector<wire::StreamsGroupHeartbeatRequest::TaskOffset>& listed);

}  // namespace moldau::coord
