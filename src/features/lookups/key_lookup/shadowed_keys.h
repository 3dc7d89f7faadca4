// A key lies in several partitions after its topic has grown, or if producers place it differently.
// A lookup takes the newest record of all partitions, so a tombstone also hides the values in the
// others. ShadowedKeys keeps such a tombstone from being purged, by looking its key up. One loop.
#pragma once

#include <vector>

#include "replication/replica_manager.h"
#include "storage/tombstone_judge.h"

namespace moldau::broker {

class ShadowedKeys final : public storage::TombstoneJudge {
 public:
  explicit ShadowedKeys(ReplicaManager& replicas) : replicas_(&replicas) {}

  // A tombstone is needed while another partition's newest record of its key has a value.
  [[nodiscard]] rt::Task<storage::Result<std::vector<bool>>> needed(
      base::TopicPartition partition, std::vector<base::SharedBytes> keys) override;

 private:
  ReplicaManager* replicas_;
};

}  // namespace moldau::broker
