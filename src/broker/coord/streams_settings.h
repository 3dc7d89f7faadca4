// What the driver of a coordinator knows of streams groups (KIP-1071): their limits, settings and
// statuses. Plain values; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "base/time.h"
#include "wire/create_topics_request.h"

namespace moldau::coord {

// Of a topology that a member brings; a larger one gets kStreamsInvalidTopology. Its record must
// fit into a batch.
inline constexpr std::size_t kTopologyBytesMax = std::size_t{768} << 10;
inline constexpr std::size_t kSubtopologiesMax = 1'000;
// Partitions that the tasks of one group read. With more the members keep the tasks they have.
inline constexpr std::size_t kStreamsPartitionsMax = 100'000;
// Of a member's ids, endpoint and tags, as charged_bytes() counts. More get kInvalidRequest.
inline constexpr std::size_t kStreamsMemberBytesMax = std::size_t{128} << 10;

// group.streams.*: the broker's values, and the bounds of a group's own.
struct StreamsSettings {
  using Ms = base::Milliseconds32;
  Ms session_timeout{45'000};
  Ms session_timeout_min{45'000};
  Ms session_timeout_max{60'000};
  Ms heartbeat_interval{5'000};
  Ms heartbeat_interval_min{5'000};
  Ms heartbeat_interval_max{15'000};
  Ms assignment_interval{1'000};
  Ms assignment_interval_min{0};
  Ms assignment_interval_max{15'000};
  Ms task_offset_interval{60'000};
  Ms task_offset_interval_min{15'000};
  Ms initial_delay{3'000};
  std::int32_t size_max = std::numeric_limits<std::int32_t>::max();
  std::int32_t standbys = 0;
  std::int32_t standbys_max = 2;
  std::int64_t acceptable_recovery_lag = 10'000;
  std::string rack_tags;  // separated by commas
};

enum class StreamsGroupState : std::uint8_t {
  kEmpty,
  kNotReady,  // topics are missing, or have the wrong number of partitions
  kAssigning,
  kReconciling,
  kStable,
};
inline constexpr std::size_t kStreamsGroupStates = 5;

// In the response to a heartbeat (frozen).
enum class StreamsStatusCode : std::int8_t {
  kStaleTopology = 0,
  kMissingSourceTopics = 1,
  kIncorrectlyPartitionedTopics = 2,
  kMissingInternalTopics = 3,
  kShutdownApplication = 4,
  kAssignmentDelayed = 5,
  kMissingClientTags = 6,
};

// The internal topics of a topology that do not exist. The driver creates them as the caller.
using MissingTopics = std::vector<wire::CreateTopicsRequest::CreatableTopic>;

}  // namespace moldau::coord
