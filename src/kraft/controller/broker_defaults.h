// Operators often set the defaults of topics only in the brokers' files, while a controller that is
// a node of its own decides. So a broker lists them in its registration, as features that are never
// finalized: "moldau." and the key, with the value as the highest level. A controller uses them for
// the keys that its own file does not set. Pure; any loop.
#pragma once

#include <cstdint>
#include <vector>

#include "config/broker_config.h"
#include "controller/controller.h"
#include "metadata/image.h"
#include "metadata/record.h"
#include "wire/broker_registration_request.h"

namespace moldau::controller {

void announce_topic_defaults(const config::BrokerConfig& config,
                             wire::BrokerRegistrationRequest& request);

// Where the registered brokers differ, the largest value counts.
[[nodiscard]] std::int32_t default_partitions(const Settings& settings,
                                              const metadata::Image& image);
[[nodiscard]] std::int32_t default_replicas(const Settings& settings, const metadata::Image& image);

// With eligible leader replicas the cluster stores one min.insync.replicas. The first broker of a
// new cluster replaces the 1 that a controller without the key has stored.
void adopt_min_isr(const Settings& settings, const metadata::Image& image,
                   const wire::BrokerRegistrationRequest& request,
                   std::vector<metadata::Record>& records);

// Stores the settings for racks when the first broker of a new cluster registers. Each comes from
// this controller's file, or else from that broker's.
void adopt_rack_settings(const Settings& settings, const metadata::Image& image,
                         const wire::BrokerRegistrationRequest& request,
                         std::vector<metadata::Record>& records);

}  // namespace moldau::controller
