// A deposed controller responds to reads for a while, but it cannot commit. So only a new record
// proves that a broker's metadata is the newest. Loop 0.
#pragma once

#include <chrono>

#include "base/time.h"
#include "rt/task.h"

namespace moldau::broker {

class BrokerServices;

inline constexpr base::Duration kMetadataBarrierTimeout = std::chrono::seconds(3);

// Returns true once this broker's metadata image has a record that was committed after the call
// began, and false if that could not be confirmed.
[[nodiscard]] rt::Task<bool> pass_metadata_barrier(BrokerServices* broker);

}  // namespace moldau::broker
