// Confirms that this broker's metadata is up to date, by having the controller commit a new record
// and waiting for it. A read would not prove that: a deposed controller responds to reads for a
// while, but it cannot commit. Loop 0.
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
