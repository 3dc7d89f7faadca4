// A tagged field that holds a duration: milliseconds as a UINT32, rounded up. Pure; any loop.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>

#include "base/bytes.h"
#include "base/endian.h"
#include "base/time.h"
#include "wire/unknown_tag.h"

namespace moldau::wire {

[[nodiscard]] inline UnknownTag duration_tag(std::uint32_t tag, base::Duration duration) {
  const auto milliseconds =
      std::clamp<std::int64_t>(std::chrono::ceil<std::chrono::milliseconds>(duration).count(), 0,
                               std::numeric_limits<std::uint32_t>::max());
  std::array<std::byte, sizeof(std::uint32_t)> bytes{};
  base::store_be(bytes.data(), static_cast<std::uint32_t>(milliseconds));
  return {.tag = tag, .bytes = base::SharedBytes::copy_of(bytes)};
}

// Zero when the field is missing or malformed.
[[nodiscard]] inline base::Duration duration_in(const UnknownTags& tags, std::uint32_t tag) {
  const auto found = std::ranges::find(tags, tag, &UnknownTag::tag);
  if (found == tags.end() || found->bytes.size() != sizeof(std::uint32_t)) return {};
  return std::chrono::milliseconds(base::load_be<std::uint32_t>(found->bytes.data()));
}

}  // namespace moldau::wire
