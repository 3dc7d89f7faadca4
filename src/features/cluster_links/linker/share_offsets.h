// Lists share groups, and reads and sets their start offsets. Loop 0.
#pragma once

#include <map>
#include <string>

#include "linker/group_offsets.h"
#include "links/description.h"

namespace moldau::linker {

struct SharePosition {
  base::Offset start = base::kNoOffset;  // -1: share.auto.offset.reset has yet to decide
  std::int64_t unfinished = -1;

  // At least so many records from the start on are finished, if the log reaches `end`.
  [[nodiscard]] std::int64_t finished(base::Offset end) const {
    return unfinished < 0 ? 0 : end - start - unfinished;
  }
};

struct SharePositions {
  std::map<base::TopicName, std::map<base::PartitionIndex, SharePosition>> topics;
  TopicErrors topic_errors;
  wire::ErrorCode error = wire::ErrorCode::kNone;
};

using ShareGroups = std::map<base::GroupId, SharePositions>;
using ShareStarts = std::map<base::TopicPartition, base::Offset>;

// By the brokers that the client knows. None in a cluster that is too old to have any.
rt::Task<client::ClientResult<Coordinators>> list_share_groups(client::Cluster* cluster);
rt::Task<client::ClientResult<ShareGroups>> read_share_groups(client::Cluster* cluster,
                                                              Coordinators groups);
// Also while the group has members. It forgets which records it has finished in these partitions.
rt::Task<wire::ErrorCode> set_share_starts(client::Cluster* own, base::GroupId group,
                                           base::BrokerId coordinator, ShareStarts starts);

// Moves the start offsets back that lie behind these ends. Yields, for each topic in which some
// share group may still start behind them, why.
rt::Task<std::map<base::TopicName, std::string>> cap_share_starts(client::Cluster* own,
                                                                  links::EndsByTopic ends);

}  // namespace moldau::linker
