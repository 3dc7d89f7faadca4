// TransactionHost has the transaction coordinators of one loop, one for each partition of
// __transaction_state that this broker holds there, and what they share. One loop.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "base/ids.h"
#include "base/limit_use.h"
#include "base/pool_reserve.h"
#include "config/transaction_settings.h"
#include "coordinator/coordinator_runtime.h"
#include "coordinator/marker_sender.h"
#include "coordinator/promotions.h"
#include "coordinator/transaction_driver.h"
#include "coordinator/transaction_services.h"
#include "replication/partition_host.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "rt/task.h"
#include "txn/transaction_coordinator.h"

namespace moldau::broker {

// What the coordinators of all loops keep.
struct TransactionMemory {
  std::atomic<std::size_t> busy_bytes = 0;
  std::atomic<std::size_t> cached_bytes = 0;
  std::atomic<std::size_t> stored_ids = 0;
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
  // Reads the id from the log if it is stored. Yields its committed state, or null if it is not
  // known. That is valid, and the id stays in memory, until the next await.
  rt::Task<std::expected<const txn::Transaction*, wire::ErrorCode>> recall(
      base::TopicIdPartition id, const base::TransactionalId* name);
  // Reads the records at the first of a coordinator's stored_offsets(), and takes those off the
  // span. A record that the log lacks is left out.
  using StoredRecords = std::expected<std::vector<txn::StoredRecord>, wire::ErrorCode>;
  rt::Task<StoredRecords> read_stored(base::TopicIdPartition id,
                                      std::span<const base::Offset>* offsets);
  // Visits those that are active.
  void for_each(const std::function<void(const txn::TransactionCoordinator&)>& visit) const;
  // Those whose coordinators are active or being loaded.
  [[nodiscard]] std::vector<base::TopicIdPartition> led_partitions() const;
  [[nodiscard]] CommitGate& gate() { return markers_.gate(); }

  // Any loop.
  [[nodiscard]] const txn::Settings& settings() const { return settings_; }
  [[nodiscard]] const TransactionMemory& memory() const { return *memory_; }
  [[nodiscard]] base::LimitUse limit_use() const;
  // What the response to one ListTransactions may take.
  [[nodiscard]] std::size_t listed_bytes_max() const;
  // Since the start of the node.
  [[nodiscard]] const txn::Outcomes& outcomes() const { return outcomes_; }
  [[nodiscard]] std::uint64_t marker_retries() const { return markers_.retries(); }

 private:
  friend class TransactionDriver;

  [[nodiscard]] std::expected<TransactionDriver*, wire::ErrorCode> active_driver(
      const base::TopicIdPartition& id) const;
  // For a new id.
  [[nodiscard]] base::PoolLevel level() const;
  void begin_expiry(const base::TopicIdPartition& id);
  rt::Task<> expire_stored();

  ReplicaManager* replicas_;
  TransactionServices* services_;
  Promotions* promotions_ = nullptr;
  TransactionMemory* memory_;
  txn::Settings settings_;
  txn::Outcomes outcomes_;
  CoordinatorKind kind_;
  MarkerSender markers_;
  std::vector<std::unique_ptr<TransactionDriver>> drivers_;
  rt::Semaphore reads_;                          // of stored ids
  std::deque<base::TopicIdPartition> expiring_;  // the first is under way
  rt::Scope scope_;                              // last: its frames use the members above
};

}  // namespace moldau::broker
