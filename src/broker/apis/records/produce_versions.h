// The versions of Produce that both leaders and the gateway tell apart.
#pragma once

#include <cstdint>

namespace moldau::broker {

inline constexpr std::int16_t kProduceByIdVersion = 13;
inline constexpr std::int16_t kProduceHintVersion = 10;

}  // namespace moldau::broker
