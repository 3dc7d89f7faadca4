// OffsetFetch in the forms of its versions: one group up to version 7, a list of groups from
// version 8 on. The coordinator knows the later form only. Pure; any loop. Source:
// OffsetFetchRequest.java, OffsetFetchResponse.java (4.4); KIP-709.
#pragma once

#include <cstdint>
#include <vector>

#include "coord/group_coordinator.h"

namespace moldau::coord {

[[nodiscard]] std::vector<OffsetFetchRequestGroup> groups_of(wire::OffsetFetchRequest request,
                                                             std::int16_t version);
// A partition without a committed offset, or one that is refused.
[[nodiscard]] wire::OffsetFetchResponse::OffsetFetchResponsePartitions no_offset(
    base::PartitionIndex partition, wire::ErrorCode error = wire::ErrorCode::kNone);
// For a link, which has `known` from an earlier response: wire/offsets_digest_tag.h.
void leave_out_if_known(OffsetFetchResponseGroup& group, const base::SharedBytes& known,
                        std::int16_t version);
// `groups`: as many as groups_of() gave.
[[nodiscard]] wire::OffsetFetchResponse response_of(std::vector<OffsetFetchResponseGroup> groups,
                                                    std::int16_t version);

}  // namespace moldau::coord
