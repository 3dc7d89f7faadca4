// What links ask of a leader's appends: clients stay off a topic that another cluster writes, and
// the writes of a merged table get their version. The rules follow from a topic's settings, so they
// hold from a broker's start, and without a running link.
#pragma once

#include <memory>

#include "config/topic_config.h"
#include "link_state/linked_topic.h"
#include "replication/partition_feature.h"

namespace moldau::broker {
class ReplicaManager;
}  // namespace moldau::broker

namespace moldau::linker {

// In such a topic the time of a batch decides between the writes of the regions.
[[nodiscard]] inline bool is_merged_table(const config::TopicConfig& config) {
  return config.link.merged && config.cleanup_compact;
}

// Gives a replica of a mirror its stored cut, and takes it from any other.
void set_cut(storage::LogOptions& options, const metadata::Image& image,
             const links::LocalTopic& topic, base::PartitionIndex partition);

// For one loop.
[[nodiscard]] std::unique_ptr<broker::PartitionFeature> make_append_rules(
    broker::ReplicaManager& replicas);

}  // namespace moldau::linker
