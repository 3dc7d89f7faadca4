// Looks keys up in a topic with moldau.lookup=true. Every partition is asked, so it does not matter
// which partitioner wrote them. One loop.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/client_error.h"
#include "client/cluster.h"
#include "rt/task.h"

namespace moldau::client {

struct KeyQuery {
  base::TopicName topic;
  std::vector<base::SharedBytes> keys;
  std::optional<base::Timestamp> at = std::nullopt;  // no record of a later time
  // Only records below these offsets, and only of these partitions.
  std::optional<std::map<base::PartitionIndex, base::Offset>> below = std::nullopt;
  std::optional<base::Instant> deadline = std::nullopt;  // else the cluster's call timeout
};

// The newest committed record of a key in one partition.
struct KeyVersion {
  struct Header {
    base::SharedBytes key;
    std::optional<base::SharedBytes> value;
  };

  base::PartitionIndex partition;
  base::Offset offset;
  base::Timestamp timestamp;
  std::optional<base::SharedBytes> value;  // nothing: a tombstone
  std::vector<Header> headers;
};

struct KeyAnswer {
  std::vector<KeyVersion> versions;  // by partition
  // With `at`: a partition without a version has lost records of that time to compaction or
  // retention, so it may have had one.
  bool past_removed = false;

  // That with the latest timestamp, and of those the highest partition; null when there is none.
  [[nodiscard]] const KeyVersion* newest() const [[clang::lifetimebound]];
};

// One answer a key, in their order. Tries again until the deadline while that can help. A topic
// without an index is kBroker with kInvalidConfig; Apache Kafka is kUnsupported.
[[nodiscard]] rt::Task<ClientResult<std::vector<KeyAnswer>>> look_up(Cluster* cluster,
                                                                     KeyQuery query);

}  // namespace moldau::client
