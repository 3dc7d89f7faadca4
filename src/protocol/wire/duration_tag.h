// The tagged fields of BrokerHeartbeat that hold a duration, in milliseconds that are rounded up.
// wire/membership_tags.h says what each one means. Pure; any loop.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <limits>
#include <optional>

#include "base/time.h"
#include "wire/membership_tags.h"

namespace moldau::wire {

[[nodiscard]] inline UnknownTag duration_tag(std::uint32_t tag, base::Duration duration) {
  const auto milliseconds =
      std::clamp<std::int64_t>(std::chrono::ceil<std::chrono::milliseconds>(duration).count(), 0,
                               std::numeric_limits<std::uint32_t>::max());
  return duration_body_tag(tag, {.milliseconds = static_cast<std::uint32_t>(milliseconds)});
}

// Returns zero if the field is missing or malformed.
[[nodiscard]] inline base::Duration duration_in(const UnknownTags& tags, std::uint32_t tag) {
  const DurationBody body = duration_body_in(tags, tag).value_or(DurationBody());
  return std::chrono::milliseconds(body.milliseconds);
}

// Returns nothing if the controller sends no usable timeout.
[[nodiscard]] inline std::optional<base::Duration> session_timeout_in(const UnknownTags& tags) {
  const base::Duration timeout = duration_in(tags, kSessionTimeoutTag);
  return timeout == base::Duration() ? std::nullopt : std::optional(timeout);
}

}  // namespace moldau::wire
