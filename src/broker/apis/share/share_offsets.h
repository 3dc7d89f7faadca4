// DescribeShareGroupOffsets, AlterShareGroupOffsets and DeleteShareGroupOffsets. On the loop of the
// connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "apis/share/share_state_client.h"
#include "rt/task.h"
#include "server/request_context.h"
#include "wire/alter_share_group_offsets_request.h"
#include "wire/alter_share_group_offsets_response.h"
#include "wire/delete_share_group_offsets_request.h"
#include "wire/delete_share_group_offsets_response.h"
#include "wire/describe_share_group_offsets_request.h"
#include "wire/describe_share_group_offsets_response.h"

namespace moldau::broker {

class ApiContext;

struct ShareGroupStart {
  SharePartitionKey key;
  base::Offset start_offset;
  std::int32_t delivery_complete_count = -1;
};
// Of the share groups that this loop coordinates, without a look at ACLs: partitions that have a
// start offset, and whose share coordinator responds within a second.
rt::Task<std::vector<ShareGroupStart>> share_group_starts(ApiContext* shard,
                                                          std::size_t count_max = 10'000);

rt::Task<wire::DescribeShareGroupOffsetsResponse> handle_describe_share_offsets(
    ApiContext* shard, RequestContext context, wire::DescribeShareGroupOffsetsRequest request);
rt::Task<wire::AlterShareGroupOffsetsResponse> handle_alter_share_offsets(
    ApiContext* shard, RequestContext context, wire::AlterShareGroupOffsetsRequest request);
rt::Task<wire::DeleteShareGroupOffsetsResponse> handle_delete_share_offsets(
    ApiContext* shard, RequestContext context, wire::DeleteShareGroupOffsetsRequest request);

}  // namespace moldau::broker
