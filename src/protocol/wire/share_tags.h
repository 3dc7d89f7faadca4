// Tagged fields of our own for share groups. Kafka and older releases pass over them. Pure; any
// loop.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "base/endian.h"
#include "base/pool_owner.h"
#include "wire/tag_content.h"
#include "wire/unknown_tag.h"

namespace moldau::wire {

// Frozen. In a topic of ShareGroupStatePartitionMetadataValue: how many partitions the topic had
// when the group began with it.
inline constexpr std::uint32_t kFirstPartitionsTag = 19'970;
// Frozen, and without content. In a group of DescribeShareGroupOffsets: also give the start offset
// of a partition that has never had a record.
inline constexpr std::uint32_t kAllShareStartsTag = 19'971;
// Frozen. In a partition of the requests 83 to 87: the user for whom the broker asks.
inline constexpr std::uint32_t kShareOwnerTag = 19'972;

// None for 0.
[[nodiscard]] inline UnknownTags first_partitions_tags(std::int32_t count) {
  if (count == 0) return {};
  std::array<std::byte, sizeof(count)> bytes{};
  base::store_be(bytes.data(), count);
  return {{.tag = kFirstPartitionsTag, .bytes = base::SharedBytes::copy_of(bytes)}};
}

// 0 when the field is missing or malformed.
[[nodiscard]] inline std::int32_t first_partitions_in(const UnknownTags& tags) {
  const base::SharedBytes content = tag_content(tags, kFirstPartitionsTag);
  if (content.size() < sizeof(std::int32_t)) return 0;
  return std::max(base::load_be<std::int32_t>(content.data()), 0);
}

[[nodiscard]] inline bool asks_all_share_starts(const UnknownTags& tags) {
  return has_tag(tags, kAllShareStartsTag);
}

// None for kNobody.
[[nodiscard]] inline UnknownTags share_owner_tags(base::PoolOwner owner) {
  if (owner == base::PoolOwner::kNobody) return {};
  std::array<std::byte, sizeof(owner)> bytes{};
  base::store_be(bytes.data(), static_cast<std::uint64_t>(owner));
  return {{.tag = kShareOwnerTag, .bytes = base::SharedBytes::copy_of(bytes)}};
}

// kNobody when the field is missing or malformed.
[[nodiscard]] inline base::PoolOwner share_owner_in(const UnknownTags& tags) {
  const base::SharedBytes content = tag_content(tags, kShareOwnerTag);
  if (content.size() < sizeof(std::uint64_t)) return {};
  return base::PoolOwner{base::load_be<std::uint64_t>(content.data())};
}

}  // namespace moldau::wire
