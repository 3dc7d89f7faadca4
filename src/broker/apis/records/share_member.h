// The first checks of ShareFetch and ShareAcknowledge, for leaders and the gateway. Any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "apis/may.h"
#include "metadata/metadata_version.h"

namespace moldau::broker {

inline constexpr std::size_t kShareMemberIdBytesMax = 36;
inline constexpr std::int8_t kShareRecordLimitMode = 1;

[[nodiscard]] inline wire::ErrorCode check_share_member(const ApiContext& shard,
                                                        const RequestContext& context,
                                                        const std::optional<base::GroupId>& group,
                                                        std::string_view member) {
  using enum wire::ErrorCode;
  if (shard.image()->feature_level(metadata::kShareFeature) < metadata::kShareGroupsLevel) {
    return kUnsupportedVersion;
  }
  if (!group) return kInvalidRequest;
  if (!may(shard, context, Operation::kRead, *group)) return kGroupAuthorizationFailed;
  return member.empty() || member.size() > kShareMemberIdBytesMax ? kInvalidRequest : kNone;
}

}  // namespace moldau::broker
