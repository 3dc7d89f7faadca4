// Operators often set topic defaults only in the brokers' configuration files, although a dedicated
// controller creates the topics. So a broker lists those defaults in its registration, as features
// that are never finalized: the name is "moldau." plus the key, and the maximum level is the value.
// A controller uses them for the keys that its own file does not set. The functions are pure, and
// run on any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "config/broker_config.h"
#include "controller/controller.h"
#include "metadata/image.h"
#include "metadata/record.h"
#include "wire/broker_registration_request.h"

namespace moldau::controller {

void announce_topic_defaults(const config::BrokerConfig& config,
                             wire::BrokerRegistrationRequest& request);

// These return the default partition count and replication factor of a new topic. If the registered
// brokers announce different values, the largest is used. The factor is empty if no file sets it
// and no node runs Apache Kafka: metadata/default_copies.h applies then.
[[nodiscard]] std::int32_t default_partitions(const Settings& settings,
                                              const metadata::Image& image);
[[nodiscard]] std::optional<std::int32_t> default_replicas(const Settings& settings,
                                                           const metadata::Image& image);

// Returns min.insync.replicas of a broker's file, or 0 if the file lacks it. The result is empty
// for Apache Kafka, and for 0.21.0 unless the value is above 1.
[[nodiscard]] std::optional<std::int32_t> announced_min_isr(const metadata::Features& features);

// Adds a record that takes min.insync.replicas from the first broker of a new cluster. With
// eligible leader replicas, a controller of Apache Kafka or 0.21.0 whose file lacks the key has
// stored 1, which this replaces.
void adopt_min_isr(const Settings& settings, const metadata::Image& image,
                   const wire::BrokerRegistrationRequest& request,
                   std::vector<metadata::Record>& records);

// Stores the cluster's rack settings when the first broker of a new cluster registers. Each value
// comes from this controller's configuration file, or else from that broker's.
void adopt_rack_settings(const Settings& settings, const metadata::Image& image,
                         const wire::BrokerRegistrationRequest& request,
                         std::vector<metadata::Record>& records);

}  // namespace moldau::controller
