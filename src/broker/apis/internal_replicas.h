// A topic gets replicas only on registered brokers. So a broker that has just started delays the
// creation of a topic without a number while further brokers may be starting. Loop 0.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"
#include "rt/task.h"

namespace moldau::broker {

class BrokerServices;

// Returns once no further broker is expected, or false at `deadline`.
[[nodiscard]] rt::Task<bool> await_starting_brokers(BrokerServices* broker, base::Instant deadline);
// The same for a topic that gets the default replication factor. It does not wait if that is set.
[[nodiscard]] rt::Task<bool> await_default_replicas(BrokerServices* broker, base::Instant deadline);

// Returns the replicas of a new internal topic that has been wanted for `waited`, or nothing while
// brokers may be starting.
[[nodiscard]] std::optional<std::int16_t> internal_replicas(const BrokerServices& broker,
                                                            base::Duration waited);

}  // namespace moldau::broker
