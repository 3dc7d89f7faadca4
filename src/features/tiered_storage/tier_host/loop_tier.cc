#include "tier_host/loop_tier.h"

#include <algorithm>

#include "config/tier_settings.h"
#include "metadata/deletion_debts.h"
#include "tier_host/left_objects.h"

namespace moldau::broker {
namespace {

class LoopTier final : public RemoteStorage {
 public:
  explicit LoopTier(ReplicaManager& replicas)
      : RemoteStorage(config::resolve_tier(replicas.node().config().layers).enabled),
        replicas_(&replicas) {}

  [[nodiscard]] TieredPartitions& partitions() {
    if (partitions_ == nullptr) {
      partitions_ = std::make_unique<TieredPartitions>(
          *replicas_, config::resolve_tier(replicas_->node().config().layers));
    }
    return *partitions_;
  }

  [[nodiscard]] tiering::Tier* tier() const {
    return enabled() && partitions_ != nullptr ? &partitions_->tier() : nullptr;
  }

  void adjust_log_options(const Partition& partition, storage::LogOptions& options) const override {
    options.tiered = config::is_tiered(partition.topic().view(), partition.config(), enabled());
    if (options.tiered && tier() != nullptr) {
      options.backup_cut_age = std::min(options.max_compaction_lag, tier()->settings().sync_time);
    }
  }

  std::unique_ptr<RemoteLog> open(Partition& partition, RemoteLog::Owner& owner) override {
    const bool winds_down =
        enabled() && (partition.config().remote_delete_on_disable ||
                      metadata::tier_switches(*replicas_->image(), partition.id().topic_id));
    if (!partition.log()->options().tiered && !winds_down) return nullptr;
    return std::make_unique<TieredPartition>(partitions(), partition, owner);
  }

  base::Duration fetch_wait() const override {
    return tier() == nullptr ? base::Duration(0) : base::Duration(tier()->settings().fetch_wait);
  }

  bool awaits_comparison() const override { return tier() != nullptr && !tier()->has_compared(); }

  rt::Task<FoundBeside> search_beside(SearchBeside search) override {
    if (!enabled()) co_return FoundBeside();
    co_return co_await find_left_objects(&partitions().tier(), std::move(search));
  }

  rt::Task<std::vector<LeftObjects>> search_trimmed(std::vector<TrimmedCopy> copies,
                                                    const storage::DroppedSearch* keys) override {
    if (!enabled() || copies.empty()) co_return std::vector<LeftObjects>();
    co_return co_await find_trimmed_objects(&partitions().tier(), std::move(copies), keys);
  }

  rt::Task<> stop() override {
    if (partitions_ != nullptr) co_await partitions_->stop();
  }

 private:
  ReplicaManager* replicas_;
  std::unique_ptr<TieredPartitions> partitions_;
};

LoopTier& loop_tier_of(const ReplicaManager& replicas) {
  auto* tier = dynamic_cast<LoopTier*>(replicas.remote_storage());
  ASSERT(tier != nullptr);
  return *tier;
}

}  // namespace

std::unique_ptr<RemoteStorage> make_loop_tier(ReplicaManager& replicas) {
  return std::make_unique<LoopTier>(replicas);
}

TieredPartitions& tiered_partitions_of(const ReplicaManager& replicas) {
  return loop_tier_of(replicas).partitions();
}

tiering::Tier* find_tier(const ReplicaManager& replicas) { return loop_tier_of(replicas).tier(); }

tiering::TieredLog* find_tiered_log(const Partition& partition) {
  auto* tiered = dynamic_cast<TieredPartition*>(partition.remote_log());
  return tiered == nullptr ? nullptr : &tiered->log();
}

}  // namespace moldau::broker
