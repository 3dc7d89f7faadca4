// LogWatch tells where the partitions of one topic begin and end, and notices when records below an
// end that it has told were cut off, also if the log has grown again since (KIP-320). On the
// client's loop.
#pragma once

#include <cstdint>
#include <vector>

#include "client/cluster.h"
#include "client/list_offsets.h"
#include "sql/source.h"

namespace moldau::sql::internal {

class LogWatch {
 public:
  explicit LogWatch(client::Cluster& cluster) : cluster_(&cluster) {}

  // One attempt, which also refreshes what the cluster knows of the topic. A mirror that is not
  // whole is an error that can be retried.
  rt::Task<client::ClientResult<Extent>> look(client::TopicInfo topic);

 private:
  using ListedOffsets = std::vector<client::ListedOffset>;  // by partition

  rt::Task<client::ClientResult<Extent>> measure(const client::TopicInfo* topic);
  rt::Task<> list(const client::TopicInfo* topic, base::Timestamp edge,
                  client::ClientResult<ListedOffsets>* into);
  rt::Task<client::ClientResult<ListedOffsets>> offsets_at(const client::TopicInfo* topic,
                                                           base::Timestamp edge);
  rt::Task<> refresh(base::TopicName topic);
  rt::Task<client::ClientResult<bool>> was_truncated(const client::TopicInfo* topic,
                                                     const ListedOffsets* ends);
  rt::Task<client::ClientResult<void>> check_whole(const client::TopicInfo* topic);

  client::Cluster* cluster_;
  ListedOffsets ends_;
  std::uint64_t truncations_ = 0;
  bool whole_ = false;  // its leaders have said so, and no end or epoch has put that in doubt since
};

}  // namespace moldau::sql::internal
