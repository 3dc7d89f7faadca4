// A tagged field of our own in the BrokerRegistration response, which has no error message.
#pragma once

#include <cstdint>

namespace moldau::wire {

// Frozen. The content is the reason of the refusal as text.
inline constexpr std::uint32_t kRefusalReasonTag = 20'100;

}  // namespace moldau::wire
