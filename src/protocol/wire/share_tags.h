// Tagged fields of our own for share groups. Kafka passes over them. Pure; any loop.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/pool_owner.h"
#include "wire/group_tags.h"

namespace moldau::wire {

// Returns the tagged field that says how many partitions a topic had when an offset reset brought
// only some of them into a share group, or -1 for a topic that is newer than the group's
// subscription. Returns no field if `count` is 0.
[[nodiscard]] inline UnknownTags first_partitions_tags(std::int32_t count) {
  if (count == 0) return {};
  return {first_partitions_body_tag({.count = count})};
}

// Returns the count of first_partitions_tags(); 0 if the field is missing or malformed.
[[nodiscard]] inline std::int32_t first_partitions_in(const UnknownTags& tags) {
  return std::max(first_partitions_body_in(tags).value_or(FirstPartitionsBody()).count, -1);
}

[[nodiscard]] inline bool asks_all_share_starts(const UnknownTags& tags) {
  return has_tag(tags, kAllShareStartsTag);
}

// Returns the tagged field that tells the share coordinator for which principal the growth of a
// partition's state counts. Returns no field for kNobody.
[[nodiscard]] inline UnknownTags share_owner_tags(base::PoolOwner owner) {
  if (owner == base::PoolOwner::kNobody) return {};
  return {share_owner_body_tag({.principal_hash = static_cast<std::uint64_t>(owner)})};
}

// Returns the principal of share_owner_tags(); kNobody if the field is missing or malformed.
[[nodiscard]] inline base::PoolOwner share_owner_in(const UnknownTags& tags) {
  return base::PoolOwner{share_owner_body_in(tags).value_or(ShareOwnerBody()).principal_hash};
}

}  // namespace moldau::wire
