// The rules that cluster links impose on a partition leader's appends. Clients may not produce to a
// topic that another cluster writes. In a compacted merged topic (one that clients write in several
// regions), each batch gets the timestamp that serves as its version. The rules depend only on
// topic settings, so they apply as soon as a broker starts, even if no link is running.
#pragma once

#include <memory>

#include "config/topic_config.h"
#include "link_state/linked_topic.h"
#include "replication/partition_feature.h"

namespace moldau::broker {
class ReplicaManager;
}  // namespace moldau::broker

namespace moldau::linker {

// Returns whether the topic is both merged across regions and compacted. In such a topic, batch
// timestamps decide which region's write of a key wins.
[[nodiscard]] inline bool is_merged_table(const config::TopicConfig& config) {
  return config.link.merged && config.cleanup_compact;
}

// Sets the cut in the log options of one replica. A cut is a set of end offsets that splits no
// transaction; a failover truncates to it. A replica of a mirror topic gets the cut that its link
// has stored, and any other replica gets none.
void set_cut(storage::LogOptions& options, const metadata::Image& image,
             const links::LocalTopic& topic, base::PartitionIndex partition);

// Creates the object that applies these rules to the partitions of one event loop.
[[nodiscard]] std::unique_ptr<broker::PartitionFeature> make_append_rules(
    broker::ReplicaManager& replicas);

}  // namespace moldau::linker
