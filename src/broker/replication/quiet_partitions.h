// QuietPartitions watches, on one loop, the partitions that consumers have read to their end. A
// partition that changes rings the consumer's bell (watched_partitions.h) and leaves the watch; the
// fetch that then reads it to its end brings it back. One loop.
#pragma once

#include <cstddef>
#include <map>
#include <memory>

#include "base/ids.h"
#include "replication/partition.h"
#include "replication/watched_partitions.h"

namespace moldau::broker {

// The quiet partitions of one consumer.
class QuietSlice {
 public:
  explicit QuietSlice(const std::shared_ptr<PartitionBell>& bell) : bell_(bell) {}
  QuietSlice(const QuietSlice&) = delete;
  QuietSlice& operator=(const QuietSlice&) = delete;

  void watch(Partition& partition);

 private:
  struct Watch final : FetchWatch {
    void woken() override;

    const QuietSlice* slice = nullptr;
    const base::TopicIdPartition* id = nullptr;
  };

  std::weak_ptr<PartitionBell> bell_;
  std::map<base::TopicIdPartition, Watch> watches_;
};

class QuietPartitions {
 public:
  // Returns the consumer's slice, which is valid while the caller holds `bell`.
  [[nodiscard]] QuietSlice& slice_of(const std::shared_ptr<PartitionBell>& bell);

 private:
  std::map<std::weak_ptr<PartitionBell>, QuietSlice, std::owner_less<>> slices_;
  std::size_t after_sweep_ = 0;
};

}  // namespace moldau::broker
