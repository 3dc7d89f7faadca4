// What the handlers of share groups have in common: the way to a group's coordinator, and the work
// that it orders from the share coordinators (coord/share_requests.h).
#pragma once

#include <cstddef>
#include <map>
#include <string_view>
#include <vector>

#include "apis/api_context.h"
#include "apis/share/share_state_client.h"
#include "coord/share_requests.h"

namespace moldau::broker {

// So many partitions of one request are with the share coordinators at a time.
inline constexpr std::size_t kSharePartitionsAtOnceMax = 1'000;

// Empty when share groups are served.
[[nodiscard]] std::string_view why_no_share_groups(const ApiContext& shard);
// For an error that comes without a message. Clients show it as it is.
[[nodiscard]] std::string_view share_error_text(wire::ErrorCode error);

struct ShareChange {
  coord::ShareOutcome outcome;
  std::map<base::TopicIdPartition, ShareStateResult> failures;  // of the outcome's work
};

// On the loop of the coordinator's partition. Returns when the result is committed.
rt::Task<ShareChange> do_share_work(ApiContext* shard, base::TopicIdPartition coordinator,
                                    base::GroupId group, coord::ShareWork work);
// On any loop: the request, and then its work.
rt::Task<ShareChange> change_share_group(ApiContext* shard, coord::ShareRequest request);

// DeleteGroups for the groups of one partition, on its loop. A share group's state goes first.
rt::Task<wire::DeleteGroupsResponse> delete_groups_here(ApiContext* shard,
                                                        base::TopicIdPartition coordinator,
                                                        GroupCaller caller,
                                                        wire::DeleteGroupsRequest request);

}  // namespace moldau::broker
