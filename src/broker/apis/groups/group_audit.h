// The audit entries of what operators do to a group with the requests that members use too. Runs on
// the loop of the connection.
#pragma once

#include "apis/api_context.h"
#include "wire/leave_group_request.h"
#include "wire/leave_group_response.h"
#include "wire/offset_commit_request.h"
#include "wire/offset_commit_response.h"

namespace moldau::broker {

// A reset is a commit without a member. A consumer that assigns its own partitions sends the same
// request every few seconds, so of a client that is no admin tool only the first one counts.
[[nodiscard]] bool may_be_reset(ApiContext& shard, const RequestContext& context,
                                const wire::OffsetCommitRequest& request);
void audit_reset(ApiContext& shard, const RequestContext& context,
                 const wire::OffsetCommitRequest& request,
                 const wire::OffsetCommitResponse& response);

// Kafka's admin client names a static member without its id, or gives a reason of its own.
[[nodiscard]] bool removes_others(const wire::LeaveGroupRequest& request);
void audit_removal(ApiContext& shard, const RequestContext& context, const base::GroupId& group,
                   const wire::LeaveGroupResponse& response);

}  // namespace moldau::broker
