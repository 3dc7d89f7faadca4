// How simulated clients reach the broker: short waits for one answer, and a patience that outlasts
// every crash and restart of a scenario.
#pragma once

#include <chrono>
#include <string>
#include <utility>

#include "client/cluster.h"
#include "sim/scenario/servers.h"

namespace moldau::sim {

// Nothing that a client waits for takes longer than this: crashes and restarts are over by then.
inline constexpr base::Duration kPatience = std::chrono::minutes(10);

// Nor does one pass over a topic take longer than this.
inline constexpr base::Duration kReadingLimit = std::chrono::minutes(5);

[[nodiscard]] inline client::ClusterOptions patient_client(const Simulation& world,
                                                           std::string name) {
  using std::chrono::milliseconds;
  client::ClusterOptions options;
  options.bootstrap = bootstrap_of(world);
  options.channel.client_id = std::move(name);
  options.channel.connect_timeout = milliseconds(300);
  options.channel.request_timeout = milliseconds(300);
  options.backoff_min = milliseconds(5);
  options.backoff_max = milliseconds(200);
  options.call_timeout = kPatience;
  options.patience = kPatience;
  return options;
}

// Whether it is worth to ask again. A node that stood still for long has to be let in again before
// it may hold a new topic.
[[nodiscard]] inline bool may_pass(const client::ClientError& error) {
  return client::Cluster::worth_retrying(error) ||
         error.code == wire::ErrorCode::kInvalidReplicationFactor;
}

}  // namespace moldau::sim
