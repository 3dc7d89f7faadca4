// The first record that a group has not read. Markers and aborted records are nothing to read, so a
// group that stands before nothing else is not behind. Works with any Kafka cluster.
#pragma once

#include <map>
#include <optional>

#include "client/cluster.h"

namespace moldau::survey {

struct FirstUnread {
  base::Offset offset;
  std::optional<base::Timestamp> time;  // none at the end, and when the record did not come in time
};
using UnreadByPartition = std::map<base::TopicPartition, FirstUnread>;

// Moves each offset on to such a record, or to the end. Takes a few seconds at most.
[[nodiscard]] rt::Task<client::ClientResult<void>> find_first_unread(client::Cluster* cluster,
                                                                     UnreadByPartition* unread);

}  // namespace moldau::survey
