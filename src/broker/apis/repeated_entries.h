// A request may name one group or partition many times, and Kafka responds to each entry. A small
// request would then take any amount of memory, so the responses to repeats have a limit.
#pragma once

#include <cstddef>

namespace moldau::broker {

// Of the responses to the repeated entries of one request. Further ones get INVALID_REQUEST.
inline constexpr std::size_t kRepeatedBytesMax = std::size_t{16} << 20;

}  // namespace moldau::broker
