// A tagged field of our own in Metadata, so that ACLs do not change a verdict on the cluster. A
// request with it gets only the topics that its principal may not describe, without their names and
// ids. Kafka neither sends nor reads it. Pure; any loop.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "base/endian.h"
#include "wire/unknown_tag.h"

namespace moldau::wire {

// Frozen. It is empty in the request. In each topic of the response it has min.insync.replicas as
// a UINT32.
inline constexpr std::uint32_t kHiddenTopicsTag = 19'826;

[[nodiscard]] inline bool asks_for_hidden_topics(const UnknownTags& tags) {
  return std::ranges::find(tags, kHiddenTopicsTag, &UnknownTag::tag) != tags.end();
}

[[nodiscard]] inline UnknownTag hidden_min_isr_tag(std::uint32_t min_isr) {
  std::array<std::byte, sizeof(min_isr)> bytes{};
  base::store_be(bytes.data(), min_isr);
  return {.tag = kHiddenTopicsTag, .bytes = base::SharedBytes::copy_of(bytes)};
}

// Zero when the field is missing or malformed.
[[nodiscard]] inline std::uint32_t hidden_min_isr_in(const UnknownTags& tags) {
  const auto found = std::ranges::find(tags, kHiddenTopicsTag, &UnknownTag::tag);
  if (found == tags.end() || found->bytes.size() != sizeof(std::uint32_t)) return 0;
  return base::load_be<std::uint32_t>(found->bytes.data());
}

}  // namespace moldau::wire
