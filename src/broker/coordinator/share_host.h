// ShareHost has the share coordinators of one loop, one for each partition of __share_group_state
// that this broker holds there, and what they share. Their state counts against
// moldau.groups.bytes. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "config/share_settings.h"
#include "coordinator/group_host.h"
#include "coordinator/share_driver.h"
#include "replication/partition_host.h"
#include "rt/task.h"

namespace moldau::broker {

struct PlacedShareCall {
  base::TopicIdPartition coordinator;  // a partition of __share_group_state
  coord::ShareStateCall call;
};

class ShareHost final : public CoordinatorHost {
 public:
  ShareHost(ReplicaManager& replicas, const config::ShareCoordinatorSettings& settings,
            GroupHost& groups);

  void hold(Partition& partition) override;
  rt::Task<> release(Partition& partition) override;
  void image_published() override;
  rt::Task<> stop();

  // A result for each call, in their order.
  rt::Task<std::vector<coord::ShareStateResult>> serve(std::vector<PlacedShareCall> calls);

  // Share partitions whose state is here.
  [[nodiscard]] std::size_t key_count() const;
  // Snapshots, updates and tombstones since the start of the node.
  [[nodiscard]] std::uint64_t records() const { return records_; }

 private:
  friend class ShareDriver;

  rt::Task<> release_driver(ShareDriver* driver);

  ReplicaManager* replicas_;
  GroupHost* groups_;
  coord::ShareCoordinatorSettings settings_;
  CoordinatorKind kind_;
  std::uint64_t records_ = 0;
  std::vector<std::unique_ptr<ShareDriver>> drivers_;
};

}  // namespace moldau::broker
