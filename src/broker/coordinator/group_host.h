// GroupHost has the group coordinators of one loop, one for each partition of __consumer_offsets
// that this broker holds there, and what they share. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "config/broker_config.h"
#include "coord/group_coordinator.h"
#include "coordinator/group_count.h"
#include "coordinator/group_driver.h"
#include "replication/partition_host.h"
#include "rt/scope.h"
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
  void sweep(coord::Sweep what);
  rt::Task<> stop();

  // For the drivers.
  [[nodiscard]] const coord::GroupSettings& settings() const { return settings_; }
  // Before any coordinator is loaded.
  void read_copied_topics_by(coord::CopiedTopicReader reader) { settings_.copied_topic = reader; }
  [[nodiscard]] CoordinatorKind& kind() { return kind_; }
  // Of all loops.
  [[nodiscard]] GroupCount& count() const { return *count_; }
  // What the coordinators that have resigned had counted, so that the loop's totals do not fall.
  struct Totals {
    std::uint64_t rebalances = 0;
    std::uint64_t offset_commits = 0;

    void add(const coord::GroupMetrics& more) {
      rebalances += more.rebalances_completed + more.consumer_rebalances + more.share_rebalances +
                    more.streams_rebalances;
      offset_commits += more.offset_commits;
    }
  };
  [[nodiscard]] Totals& resigned() { return resigned_; }
  // Has the coordinators of all loops remove their finished groups, and the offsets that they keep
  // only while there is room (offsets_retention.h).
  void make_way();
  // Something was refused because of count(). Makes way for its retry, too.
  void tell_full();

 private:
  rt::Task<> sweep_all_loops();
  [[nodiscard]] base::Milliseconds64 longer_retention(const metadata::Image& image,
                                                      std::string_view topic) const;

  ReplicaManager* replicas_;
  GroupCount* count_;
  coord::GroupSettings settings_;
  CoordinatorKind kind_;
  PacedLog full_log_;  // its own, so that the notes do not hide it
  std::vector<std::unique_ptr<GroupDriver>> drivers_;
  Totals resigned_;
  bool needs_way_ = false;  // since the last sweep began
  bool sweeping_ = false;
  base::Instant next_expiry_;  // make_way() expires no offsets before
  rt::Scope scope_;
};

}  // namespace moldau::broker
