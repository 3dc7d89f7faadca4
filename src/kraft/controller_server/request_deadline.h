// Until when a client waits for what the controller shall change: timeout_ms of the four requests
// that Apache Kafka holds against the clock. UpdateFeatures and ListPartitionReassignments carry
// the field too, and nobody looks at it there. A request that leaves the controller nothing to do
// (no names, or only names that appear twice) cannot come too late. Source: ControllerApis.scala,
// QuorumController.java (4.4). Any loop.
#pragma once

#include "base/time.h"
#include "wire/create_partitions_request.h"
#include "wire/create_topics_request.h"
#include "wire/delete_topics_request.h"
#include "wire/elect_leaders_request.h"

namespace moldau::broker {

template <class Request>
[[nodiscard]] bool has_deadline(const Request&) {
  return false;
}
[[nodiscard]] bool has_deadline(const wire::CreateTopicsRequest& request);
[[nodiscard]] bool has_deadline(const wire::DeleteTopicsRequest& request);
[[nodiscard]] bool has_deadline(const wire::CreatePartitionsRequest& request);
[[nodiscard]] bool has_deadline(const wire::ElectLeadersRequest& request);

// Zero and less have passed when the request comes.
template <class Request>
[[nodiscard]] base::Instant deadline_of(const Request& request, base::Instant now) {
  if constexpr (requires { request.timeout_ms; }) {
    if (has_deadline(request)) return now + request.timeout_ms;
  }
  return base::kNever;
}

}  // namespace moldau::broker
