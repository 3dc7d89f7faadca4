// Values that several of this module's tests use.
#pragma once

#include <cstdint>

#include "raft/raft.h"

namespace moldau::raft {

inline constexpr const char* kListener = "CONTROLLER";

inline OffsetAndEpoch at(std::int64_t offset, std::int32_t epoch) {
  return {.offset = base::Offset(offset), .epoch = base::LeaderEpoch(epoch)};
}

}  // namespace moldau::raft
