// A tagged field of our own in a partition of the Fetch response to a follower: how far compaction
// has changed the leader's log. Kafka neither sends nor reads it. Pure; any loop.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/endian.h"
#include "base/ids.h"
#include "wire/unknown_tag.h"

namespace moldau::wire {

// Frozen, as is the content: the two offsets as INT64. A reader ignores bytes behind them.
inline constexpr std::uint32_t kCompactionTag = 19'815;
inline constexpr std::size_t kCompactionTagBytes = 2 * sizeof(std::int64_t);

// As in storage::CompactionMarks.
struct CompactionTag {
  base::Offset compacted_upto{0};
  base::Offset purged_upto{0};
};

[[nodiscard]] inline UnknownTag compaction_tag(const CompactionTag& marks) {
  std::array<std::byte, kCompactionTagBytes> bytes{};
  base::store_be(bytes.data(), marks.compacted_upto.value());
  base::store_be(bytes.data() + sizeof(std::int64_t), marks.purged_upto.value());
  return {.tag = kCompactionTag, .bytes = base::SharedBytes::copy_of(bytes)};
}

[[nodiscard]] inline std::optional<CompactionTag> compaction_in(const UnknownTags& tags) {
  const auto found = std::ranges::find(tags, kCompactionTag, &UnknownTag::tag);
  if (found == tags.end() || found->bytes.size() < kCompactionTagBytes) return std::nullopt;
  const std::byte* bytes = found->bytes.data();
  return CompactionTag{
      .compacted_upto = base::Offset(base::load_be<std::int64_t>(bytes)),
      .purged_upto = base::Offset(base::load_be<std::int64_t>(bytes + sizeof(std::int64_t)))};
}

}  // namespace moldau::wire
