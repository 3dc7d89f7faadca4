// What a node's part in the metadata quorum has done since its start, for the metrics. Values.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"

namespace moldau::broker {

// The requests that this node has sent to the others. Bytes are without headers.
struct QuorumTraffic {
  std::uint64_t requests = 0;
  std::uint64_t responses = 0;
  std::uint64_t sent_bytes = 0;
  std::uint64_t received_bytes = 0;
};

struct QuorumStats {
  std::string_view state = "unattached";  // as Kafka names it
  base::BrokerId voted = base::kNoBroker;
  std::uint64_t appended_records = 0;  // as the leader
  std::uint64_t fetched_records = 0;
  std::uint64_t commits = 0;  // of the controller's batches, and their time from the append
  base::Duration commit_time{0};
  // The longest in which this node has stood lately, until there was a leader.
  std::optional<base::Duration> election_time = std::nullopt;
  QuorumTraffic traffic = {};
};

}  // namespace moldau::broker
