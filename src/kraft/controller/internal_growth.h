// An internal topic that was created with few brokers gains replicas when more join. The settings
// with its numbers are in the brokers' files, so each broker lists them in its registration, as
// broker_defaults.h describes. The functions are pure, and run on any loop.
#pragma once

#include <cstdint>
#include <string_view>

#include "config/broker_config.h"
#include "metadata/image.h"
#include "wire/broker_registration_request.h"

namespace moldau::controller {

void announce_internal_topics(const config::BrokerConfig& config,
                              wire::BrokerRegistrationRequest& request);

struct InternalGrowth {
  std::int32_t replicas = 1;
  // The least min.insync.replicas that the topic may store once it has three replicas.
  std::int32_t min_isr = 1;
};

// Returns the lowest numbers that a registered broker lists for the topic. A broker that lists
// none, as one of Apache Kafka, counts with 1. Both numbers are 1 for a topic of users.
[[nodiscard]] InternalGrowth internal_growth(const metadata::Image& image, std::string_view topic);

}  // namespace moldau::controller
