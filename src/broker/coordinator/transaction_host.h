// TransactionHost has the transaction coordinators of one loop, one for each partition of
// __transaction_state that this broker holds there, and what they share. One loop.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <vector>

#include "base/ids.h"
#include "base/pool_reserve.h"
#include "config/transaction_settings.h"
#include "coordinator/coordinator_runtime.h"
#include "coordinator/marker_sender.h"
#include "coordinator/promotions.h"
#include "coordinator/transaction_driver.h"
#include "coordinator/transaction_services.h"
#include "replication/partition_host.h"
#include "rt/task.h"
#include "txn/transaction_coordinator.h"

namespace moldau::broker {

// What the coordinators of all loops keep.
struct TransactionMemory {
  std::atomic<std::size_t> bytes = 0;
  base::PoolReserve reserve;
};

class TransactionHost final : public CoordinatorHost {
 public:
  TransactionHost(ReplicaManager& replicas, const config::TransactionSettings& settings,
                  TransactionServices& services, TransactionMemory& memory);

  void hold(Partition& partition) override;
  rt::Task<> release(Partition& partition) override;
  void image_published() override;
  rt::Task<> stop();
  // After all loops have stopped: a marker may be on its way to a partition of another.
  rt::Task<> join() { co_await markers_.join(); }

  // Before any task runs.
  void set_promotions(Promotions& promotions) { promotions_ = &promotions; }

  // The reply is final: its `next` is kRespond.
  rt::Task<txn::Reply> serve(base::TopicIdPartition id, txn::Request request);
  // Valid until the next await.
  [[nodiscard]] std::expected<const txn::TransactionCoordinator*, wire::ErrorCode> coordinator(
      const base::TopicIdPartition& id) const;
  // Visits those that are active. False when there are others that are being loaded.
  bool for_each(const std::function<void(const txn::TransactionCoordinator&)>& visit) const;
  [[nodiscard]] CommitGate& gate() { return markers_.gate(); }

  // Any loop.
  [[nodiscard]] const txn::Settings& settings() const { return settings_; }
  [[nodiscard]] std::size_t node_bytes() const {
    return memory_->bytes.load(std::memory_order_relaxed);
  }
  // Since the start of the node.
  [[nodiscard]] const txn::Outcomes& outcomes() const { return outcomes_; }
  [[nodiscard]] std::uint64_t marker_retries() const { return markers_.retries(); }

 private:
  friend class TransactionDriver;

  [[nodiscard]] std::expected<TransactionDriver*, wire::ErrorCode> active_driver(
      const base::TopicIdPartition& id) const;

  ReplicaManager* replicas_;
  TransactionServices* services_;
  Promotions* promotions_ = nullptr;
  TransactionMemory* memory_;
  txn::Settings settings_;
  txn::Outcomes outcomes_;
  CoordinatorKind kind_;
  MarkerSender markers_;
  std::vector<std::unique_ptr<TransactionDriver>> drivers_;
};

}  // namespace moldau::broker
