// A tagged field of our own in the BrokerHeartbeat response: the controller's
// broker.session.timeout.ms. Kafka neither sends nor reads it. Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>

#include "wire/duration_tag.h"

namespace moldau::wire {

// Frozen, as is the content: milliseconds as a UINT32.
inline constexpr std::uint32_t kSessionTimeoutTag = 19'805;

[[nodiscard]] inline UnknownTag session_timeout_tag(base::Duration timeout) {
  return duration_tag(kSessionTimeoutTag, timeout);
}

// Nothing when the controller sends no usable timeout.
[[nodiscard]] inline std::optional<base::Duration> session_timeout_in(const UnknownTags& tags) {
  const base::Duration timeout = duration_in(tags, kSessionTimeoutTag);
  return timeout == base::Duration() ? std::nullopt : std::optional(timeout);
}

}  // namespace moldau::wire
