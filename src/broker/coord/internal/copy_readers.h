// A transactional job that is not a group member may fetch its group's offsets for a mirror topic.
// A cluster link copies those offsets from another cluster, and may replace them after the fetch.
// No rebalance informs the job of that, so its transaction has to fail. CopyReaders tracks which
// copied offsets were fetched, in memory only. So a new coordinator does not know who fetched the
// offsets of a topic that existed before it took over, which costs a job one abort. One loop.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "coord/group_coordinator.h"
#include "coord/internal/durable_state.h"
#include "metadata/image.h"

namespace moldau::coord {

struct Shard;

class CopyReaders {
 public:
  // Call this when the coordinator has loaded its log.
  void begin(const DurableState& durable, const metadata::Image& image);
  // Notes that a client may have fetched the group's offset for this partition without that fetch
  // being tracked here.
  void doubt(const base::GroupId& group, const base::TopicPartition& partition);
  // Records an OffsetFetch that requires stable offsets. A request that does not name its
  // partitions is ignored, because it cannot be a consumer's.
  void fetched(const Shard& shard, const OffsetFetchRequestGroup& request);
  // Returns false if the commit must be rejected. That is so if it would replace offsets that a
  // cluster link has copied, and the committing job may have started from different offsets.
  [[nodiscard]] bool admit(const Shard& shard, const wire::TxnOffsetCommitRequest& request);
  // Notes that the producer's transaction was aborted. Until then admit() keeps rejecting a
  // producer that it has rejected once, since the error response may get lost.
  void aborted(base::ProducerId producer);

 private:
  struct Refusal {
    base::ProducerId producer;
    base::Offset copy;
  };
  struct Reading {
    std::optional<base::Offset> served;  // the offset that the last fetch got
    bool differed = false;  // an earlier fetch got another offset, and that may have been the job's
    std::optional<Refusal> refusal;
    // The offset that the cluster link had copied when admit() last rejected a transaction that has
    // since ended.
    std::optional<base::Offset> aborted_at;
  };

  Reading& reading(const Shard& shard, const base::GroupId& group,
                   const base::TopicPartition& partition);

  [[nodiscard]] bool knows_all_readers(const metadata::Image& image, const base::GroupId& group,
                                       const base::TopicPartition& partition) const;

  // The topics that existed when this coordinator took over.
  metadata::PersistentMap<std::string, base::TopicId> older_topics_;
  bool loaded_groups_ = false;
  // The set of the groups and partitions given to doubt(), with one bit for each hash value. A
  // collision costs an abort. The vector is empty while no bit is set.
  std::vector<bool> doubted_;
  // Which offsets clients have fetched, by group and partition. It has at most twice as many
  // entries as there were offsets copied by a cluster link at the last sweep of stale entries, plus
  // one.
  std::map<base::GroupId, std::map<base::TopicPartition, Reading>> readings_;
  std::size_t room_ = 0;  // how many more uses of `readings_` may come before the next sweep
  bool has_refusals_ = false;
};

}  // namespace moldau::coord
