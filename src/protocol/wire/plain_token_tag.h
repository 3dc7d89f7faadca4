// A tagged field of our own in a DelegationTokenRecord, without content: its requester had logged
// in with PLAIN. Kafka does not read it. Pure; any loop.
#pragma once

#include <cstdint>

#include "wire/tag_content.h"

namespace moldau::wire {

inline constexpr std::uint32_t kPlainTokenTag = 19'862;  // frozen

}  // namespace moldau::wire
