// A job without members may read its group's offsets at a mirror, and the link may replace them
// afterwards. No rebalance tells it of that, so its transaction has to fail. This is soft state: a
// new coordinator trusts no reading of an older topic, which costs a job an abort. One loop.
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
  // When the coordinator has loaded its log.
  void begin(const DurableState& durable, const metadata::Image& image);
  // Somebody may have read an offset of it that has no reading here.
  void doubt(const base::GroupId& group, const base::TopicPartition& partition);
  // For a fetch of stable offsets. Only one that names its partitions can be a consumer's.
  void fetched(const Shard& shard, const OffsetFetchRequestGroup& request);
  // False when the job may have begun at other offsets than the copies that it would replace.
  [[nodiscard]] bool admit(const Shard& shard, const wire::TxnOffsetCommitRequest& request);
  // A refusal holds for its producer until this, since its response may get lost.
  void aborted(base::ProducerId producer);

 private:
  struct Refusal {
    base::ProducerId producer;
    base::Offset copy;
  };
  struct Reading {
    std::optional<base::Offset> served;  // by the last fetch
    bool differed = false;  // an earlier fetch got another offset, and that may have been the job's
    std::optional<Refusal> refusal;
    std::optional<base::Offset> aborted_at;  // the copy of the last refusal that has ended
  };

  Reading& reading(const Shard& shard, const base::GroupId& group,
                   const base::TopicPartition& partition);

  [[nodiscard]] bool knows_all_readers(const metadata::Image& image, const base::GroupId& group,
                                       const base::TopicPartition& partition) const;

  metadata::PersistentMap<std::string, base::TopicId> older_topics_;  // than this coordinator
  bool loaded_groups_ = false;
  std::vector<bool> doubted_;  // by a hash, whose collision costs an abort; empty while none is set
  // At most twice as many as there were copied offsets at the last sweep, and one more.
  std::map<base::GroupId, std::map<base::TopicPartition, Reading>> readings_;
  std::size_t room_ = 0;  // until the next sweep
  bool has_refusals_ = false;
};

}  // namespace moldau::coord
