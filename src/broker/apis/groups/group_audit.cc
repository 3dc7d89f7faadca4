#include "apis/groups/group_audit.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "base/text.h"
#include "controller_server/admin_changes.h"

namespace moldau::broker {
namespace {

bool is_admin_tool(std::string_view client_id) {
  return client_id.starts_with("adminclient-") || client_id == "moldau-cli" ||
         client_id == "moldau-console";
}

}  // namespace

bool may_be_reset(ApiContext& shard, const RequestContext& context,
                  const wire::OffsetCommitRequest& request) {
  if (!request.member_id.empty() || !shard.audit().enabled()) return false;
  return is_admin_tool(context.client_id) ||
         !shard.audit().keeps_committing(context, request.group_id.view());
}

void audit_reset(ApiContext& shard, const RequestContext& context,
                 const wire::OffsetCommitRequest& request,
                 const wire::OffsetCommitResponse& response) {
  // A response names a topic either way, by its version.
  std::set<std::pair<std::string, base::PartitionIndex>> taken;
  for (const auto& topic : response.topics) {
    const std::string name = topic.name.empty() ? topic.topic_id.to_string() : topic.name.value();
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != wire::ErrorCode::kNone) continue;
      taken.emplace(name, partition.partition_index);
    }
  }
  std::string offsets;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      if (!taken.contains({topic.name.value(), partition.partition_index}) &&
          !taken.contains({topic.topic_id.to_string(), partition.partition_index})) {
        continue;
      }
      base::append_listed(
          offsets, fmt::format("{}-{}={}", topic.name.value(), partition.partition_index.value(),
                               partition.committed_offset.value()));
    }
  }
  if (offsets.empty()) return;
  shard.audit().offsets_set(context, request.group_id.view(), offsets);
}

bool removes_others(const wire::LeaveGroupRequest& request) {
  return std::ranges::any_of(request.members, [](const auto& member) {
    return member.member_id.empty() || member.reason.value_or("").contains("by an admin");
  });
}

void audit_removal(ApiContext& shard, const RequestContext& context, const base::GroupId& group,
                   const wire::LeaveGroupResponse& response) {
  if (response.error_code != wire::ErrorCode::kNone) return;
  AdminChanges changes;
  for (const auto& member : response.members) {
    if (member.error_code != wire::ErrorCode::kNone) continue;
    changes.add("removed member " + member.group_instance_id.value_or(member.member_id) +
                " from group " + group.value());
  }
  tell(shard.admin_log(), context, changes);
}

}  // namespace moldau::broker
