// What follows from a topology and the cluster's topics: how many partitions each internal topic
// needs, how many tasks each subtopology has, and what stands in the way. The counts are Kafka's
// also where they follow from the order of its hash maps, since each must accept the topics that
// the other has made. Pure; any loop. Source: streams/topics/*.java (4.4).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coord/internal/streams_record.h"
#include "coord/streams_settings.h"
#include "metadata/image.h"

namespace moldau::coord {

struct StreamsStatus {
  StreamsStatusCode code = StreamsStatusCode::kStaleTopology;
  std::string detail;
};

struct SubtopologyLayout {
  SubtopologyId id;
  const Topology::Subtopology* definition = nullptr;
  std::int32_t tasks = 0;

  [[nodiscard]] bool stateful() const { return !definition->state_changelog_topics.empty(); }
};

struct StreamsLayout {
  struct InternalTopic {
    const Topology::TopicInfo* definition = nullptr;
    std::int32_t partitions = 0;
    bool exists = false;
  };

  Stored<Topology> topology;  // which the views and pointers below refer to
  std::int64_t topics_hash = 0;
  std::optional<StreamsStatus> obstacle;  // while there is one, no task is assigned
  // These two are empty while source topics are missing or do not fit together.
  std::map<std::string_view, SubtopologyLayout> subtopologies;
  std::map<std::string_view, InternalTopic> internal_topics;
  std::size_t partitions_read = 0;  // by all tasks

  [[nodiscard]] bool ready() const { return !obstacle; }
  // Empty unless they are the obstacle.
  [[nodiscard]] MissingTopics topics_to_create() const;
};

// Of the topics that the topology reads or keeps its state in.
[[nodiscard]] std::int64_t hash_topics(const Topology& topology, const metadata::Image& image);
// Whether they differ at most in the order of their subtopologies.
[[nodiscard]] bool same_topology(const Topology& a, const Topology& b);
// The error says why no topics could make the topology run. It takes any topology.
[[nodiscard]] std::expected<StreamsLayout, std::string> lay_out(Stored<Topology> topology,
                                                                const metadata::Image& image);

}  // namespace moldau::coord
