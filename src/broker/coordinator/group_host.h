// GroupHost has the group coordinators of one loop, one for each partition of __consumer_offsets
// that this broker holds there, and what they share. One loop.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "base/ids.h"
#include "config/broker_config.h"
#include "coord/group_coordinator.h"
#include "coordinator/group_count.h"
#include "coordinator/group_driver.h"
#include "replication/partition_host.h"
#include "rt/task.h"
#include "server/paced_log.h"

namespace moldau::broker {

class ReplicaManager;

class GroupHost final : public CoordinatorHost {
 public:
  GroupHost(ReplicaManager& replicas, const config::BrokerConfig& config, GroupCount& count);

  void hold(Partition& partition) override;
  rt::Task<> release(Partition& partition) override;
  void image_published() override;
  // Null when this loop does not hold the partition.
  [[nodiscard]] GroupDriver* find(const base::TopicIdPartition& id) const;
  // In the order in which their partitions came.
  void for_each(const std::function<void(GroupDriver&)>& visit) const;
  void topics_deleted(std::span<const coord::DeletedTopic> topics);
  rt::Task<> stop();

  // For the drivers.
  [[nodiscard]] const coord::GroupSettings& settings() const { return settings_; }
  [[nodiscard]] CoordinatorKind& kind() { return kind_; }
  // Of all loops.
  [[nodiscard]] GroupCount& count() const { return *count_; }
  // For the log, when a group was refused because of count().
  void tell_full();

 private:
  ReplicaManager* replicas_;
  GroupCount* count_;
  coord::GroupSettings settings_;
  CoordinatorKind kind_;
  PacedLog full_log_;  // its own, so that the notes do not hide it
  std::vector<std::unique_ptr<GroupDriver>> drivers_;
};

}  // namespace moldau::broker
