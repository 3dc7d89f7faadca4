// TieredPartitions connects the partitions of one loop to tiered storage. It passes each
// partition's role and settings to its TieredLog, and schedules its copy cycles ("visits" to the
// store). It exists only on a broker that has tiered storage on, or a replica of a tiered topic.
// One loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "base/backoff.h"
#include "replication/partition.h"
#include "replication/throttle.h"
#include "rt/scope.h"
#include "tiering/tier.h"
#include "tiering/tiered_log.h"

namespace moldau::broker {

class TieredPartitions;

// The RemoteLog of a partition whose log is open. The partition owns it.
class TieredPartition final : public RemoteLog {
 public:
  TieredPartition(TieredPartitions& all, Partition& partition, Owner& owner);

  [[nodiscard]] tiering::TieredLog& log() { return log_; }
  [[nodiscard]] Partition& partition() const { return *partition_; }
  void visit_soon();
  void visit_if_due(base::Instant now);

  [[nodiscard]] bool is_tiered() const override;
  [[nodiscard]] Extent extent() const override;
  [[nodiscard]] Check check_for(const metadata::Partition& registration) const override;
  rt::Task<Verdict> check_before_leading(base::LeaderEpoch epoch, Check check) override;
  void interrupt() override { log_.interrupt(); }
  rt::Task<bool> truncate(base::Offset end) override;
  void log_damaged() override { visit_soon(); }
  [[nodiscard]] LeftObjects erase(const storage::ErasureGoal& goal) override;
  void leader_has(base::Offset high_watermark) override;
  rt::Task<std::expected<storage::Seed, std::string>> seed_from(
      base::Offset leader_local_start) override;
  rt::Task<storage::Result<void>> begin_at(const storage::Seed* seed) override;
  [[nodiscard]] bool is_half_seeded() const override;

  void setup_changed() override;
  void role_changed() override;
  void log_changed() override;

 private:
  [[nodiscard]] bool has_stopped() const { return owner_->facts().state.stopped(); }
  [[nodiscard]] tiering::Facts facts(base::LeaderEpoch epoch) const;
  rt::Task<> visit(std::unique_ptr<Partition::Use> use);
  rt::Task<> ask_for_election();

  TieredPartitions* all_;
  Partition* partition_;
  Owner* owner_;
  tiering::TieredLog log_;
  // The last leader epoch in which check_before_leading() allowed this replica to lead.
  base::LeaderEpoch checked_in_{-1};
  bool closed_ = false;
  bool visiting_ = false;
  bool again_ = false;
  bool caught_up_ = false;
  base::Offset log_start_;
  base::Instant due_;
  // Paces the retries from a failed copy cycle until the next success.
  std::optional<base::Backoff> backoff_;
};

class TieredPartitions {
 public:
  TieredPartitions(ReplicaManager& replicas, const config::TierSettings& settings);

  [[nodiscard]] ReplicaManager& replicas() const { return *replicas_; }
  [[nodiscard]] tiering::Tier& tier() { return tier_; }
  void update(config::TierSettings settings, tiering::Trouble trouble);
  // Calls `visit` for each partition in the order of their ids, including partitions whose tiered
  // storage was turned off.
  void for_each(const std::function<void(TieredPartition&)>& visit) const;
  // Returns the ids of the deleted topics that had a tiered partition on this loop. Each call
  // returns those that were deleted since the last call.
  [[nodiscard]] std::set<base::TopicId> take_deleted() { return std::exchange(deleted_, {}); }
  // Stops the timer and the downloads. Call it after the partitions have stopped.
  rt::Task<> stop();

 private:
  friend class TieredPartition;
  class ThrottlePace final : public tiering::Pace {
   public:
    ThrottlePace(rt::Loop& loop, ReplicationThrottle& throttle)
        : loop_(&loop), throttle_(&throttle) {}
    rt::Task<> admit(std::size_t bytes, rt::StopToken token) override;

   private:
    rt::Loop* loop_;
    ReplicationThrottle* throttle_;
  };

  rt::Task<> tick();

  ReplicaManager* replicas_;
  ThrottlePace copy_pace_;
  ThrottlePace fetch_pace_;
  tiering::Tier tier_;
  // A partition stays in this map until it stops.
  std::map<base::TopicIdPartition, TieredPartition*> partitions_;
  std::set<base::TopicId> deleted_;
  // Declared last, because its coroutines use the members above.
  rt::Scope scope_;
};

}  // namespace moldau::broker
