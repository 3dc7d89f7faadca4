// Tagged fields of our own by which a link tells the offsets that it has copied from those that
// consumers have committed. Kafka and older releases pass over them. Pure; any loop.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/endian.h"
#include "base/time.h"
#include "wire/tag_content.h"
#include "wire/unknown_tag.h"

namespace moldau::wire {

// Frozen, and without content. In OffsetCommit: these offsets are copies, and the group takes them
// for the topics that no member reads. In a stored offset: it came by such a commit.
inline constexpr std::uint32_t kCopiedOffsetTag = 19'910;
// Frozen. Empty in a group of OffsetFetch; each partition of the response then has its origin.
inline constexpr std::uint32_t kOffsetOriginTag = 19'911;
// Frozen, and without content. In a partition of a copy, and in its stored offset: a transaction
// has committed the original. In a group of OffsetFetch it asks for this tag on each such
// partition.
inline constexpr std::uint32_t kTransactionalOffsetTag = 19'915;
// Frozen, and without content. In OffsetCommit: these copies are a promotion's last.
inline constexpr std::uint32_t kLastCopyTag = 19'916;

struct OffsetOrigin {
  base::Timestamp committed_at;
  bool copied = false;
};

[[nodiscard]] inline UnknownTags copied_offset_tags(bool copied) {
  return copied ? UnknownTags{{.tag = kCopiedOffsetTag, .bytes = {}}} : UnknownTags();
}

[[nodiscard]] inline bool marks_copied_offsets(const UnknownTags& tags) {
  return has_tag(tags, kCopiedOffsetTag);
}

[[nodiscard]] inline bool asks_offset_origins(const UnknownTags& tags) {
  return has_tag(tags, kOffsetOriginTag);
}

[[nodiscard]] inline UnknownTag offset_origin_tag(OffsetOrigin origin) {
  std::array<std::byte, sizeof(std::int64_t) + 1> bytes{};
  base::store_be(bytes.data(), origin.committed_at.value());
  bytes.back() = origin.copied ? std::byte{1} : std::byte{0};
  return {.tag = kOffsetOriginTag, .bytes = base::SharedBytes::copy_of(bytes)};
}

// Nothing when the field is missing or malformed.
[[nodiscard]] inline std::optional<OffsetOrigin> offset_origin_in(const UnknownTags& tags) {
  const auto found = std::ranges::find(tags, kOffsetOriginTag, &UnknownTag::tag);
  if (found == tags.end() || found->bytes.size() <= sizeof(std::int64_t)) return std::nullopt;
  const std::byte* bytes = found->bytes.data();
  return OffsetOrigin{.committed_at = base::Timestamp(base::load_be<std::int64_t>(bytes)),
                      .copied = bytes[sizeof(std::int64_t)] != std::byte{0}};
}

}  // namespace moldau::wire
