// How far a consumer group is behind: for each partition that it committed an offset for or is
// assigned, the records it has not read and how old the first of them is. Works with any Kafka
// cluster: the age comes from that record itself, read with one fetch a partition.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/admin.h"
#include "client/group_admin.h"

namespace moldau::survey {

struct PartitionLag {
  base::TopicPartition partition;
  std::optional<base::Offset> committed;        // of a share group: its start offset
  std::optional<client::OffsetRange> offsets;   // none when gone, or without a leader
  std::optional<base::Timestamp> unread_since;  // of the first record not read; none without lag
  std::vector<std::size_t> members;             // in GroupLag::group; several in a share group
  std::optional<base::Offset> first_unread;     // behind markers and aborted records
  // Of a share group, which may have finished records behind its start offset.
  std::optional<std::int64_t> unfinished;
  std::optional<wire::ShareWaits> waits;

  // Records left in the log that the group has not read. Nothing without a committed offset.
  [[nodiscard]] std::optional<std::int64_t> records() const;
};

struct GroupLag {
  client::GroupDescription group;
  std::vector<PartitionLag> partitions;
};

// Without ages only the smallest lags cost a fetch: quick enough to look often.
[[nodiscard]] rt::Task<client::ClientResult<GroupLag>> group_lag(client::Cluster& cluster,
                                                                 base::GroupId group,
                                                                 bool with_ages = true);

}  // namespace moldau::survey
