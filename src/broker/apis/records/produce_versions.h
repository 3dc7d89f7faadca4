// The versions of Produce that both partition leaders and the gateway (which relays requests to
// other brokers) treat specially: the first that names topics by id, and the first whose response
// can name the current leader.
#pragma once

#include <cstdint>

namespace moldau::broker {

inline constexpr std::int16_t kProduceByIdVersion = 13;
inline constexpr std::int16_t kProduceHintVersion = 10;

}  // namespace moldau::broker
