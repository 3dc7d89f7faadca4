// Lists share groups, and reads and sets their start offsets. The code runs on event loop 0.
#pragma once

#include <map>
#include <string>

#include "linker/group_offsets.h"
#include "links/description.h"

namespace moldau::linker {

struct SharePosition {
  // The share-partition start offset; -1 if share.auto.offset.reset has yet to determine it.
  base::Offset start = base::kNoOffset;
  // The lag: how many records from `start` on the group has yet to finish; -1 if unknown.
  std::int64_t unfinished = -1;

  // Returns a lower bound for the number of records at or after `start` that the group has
  // finished, provided that the log reaches `end`.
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

// Lists the share groups and their coordinators, by asking every broker that the client knows. The
// result is empty for a cluster that is too old to have share groups.
rt::Task<client::ClientResult<Coordinators>> list_share_groups(client::Cluster* cluster);
rt::Task<client::ClientResult<ShareGroups>> read_share_groups(client::Cluster* cluster,
                                                              Coordinators groups);
// Sets a share group's start offsets, even while it has members. The group forgets which records it
// has finished in these partitions.
rt::Task<wire::ErrorCode> set_share_starts(client::Cluster* own, base::GroupId group,
                                           base::BrokerId coordinator, ShareStarts starts);

// Lowers each share group's start offset in a partition to that partition's offset in `ends`, if it
// is higher. Returns an error message for each topic in which some share group may still start
// beyond `ends`.
rt::Task<std::map<base::TopicName, std::string>> cap_share_starts(client::Cluster* own,
                                                                  links::EndsByTopic ends);

}  // namespace moldau::linker
