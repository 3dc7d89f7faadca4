// TransactionDriver runs the transaction coordinator of one partition of __transaction_state on the
// CoordinatorRuntime: it brings requests to the core, its answers to who waits, and its markers to
// the MarkerSender. It decides nothing. Lives on the loop of its partition, from
// TransactionHost::hold() to release().
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "coordinator/coordinator_runtime.h"
#include "coordinator/marker_sender.h"
#include "rt/sync.h"
#include "txn/transaction_coordinator.h"

namespace moldau::broker {

class TransactionHost;

// A request that waits; its address is the coordinator's token. It may outlive the driver.
struct TransactionWait {
  explicit TransactionWait(rt::Loop& loop) : done(loop) {}
  rt::Event done;
  txn::Reply reply;
};

class TransactionDriver final : public CoordinatorRuntime, private MarkerOwner {
 public:
  TransactionDriver(TransactionHost& host, ReplicaManager& replicas, Partition& partition);

  using CoordinatorRuntime::partition;
  using CoordinatorRuntime::refusal_error;
  // The rest only while refusal_error() is kNone.
  void ask(const txn::Request& request, base::ProducerId unused_id, base::PoolOwner owner,
           TransactionWait& wait);
  void recall(const base::TransactionalId& id, base::Offset offset, const txn::Transaction* found);
  void expire(std::span<const txn::StoredRecord> records, TransactionWait& wait);
  [[nodiscard]] std::weak_ptr<MarkerTerm> term() const { return term_; }
  [[nodiscard]] const txn::TransactionCoordinator& core() const { return *core_; }

 private:
  void begin_load() override;
  [[nodiscard]] std::expected<void, std::string> replay(const coord::LoadedRecord& loaded) override;
  void replay_marker(base::ProducerId, bool) override {}
  void abandon_load() override;
  void activate() override;
  void image_changed(const ImagePtr& image) override;
  void appended(std::uint64_t batch, base::Offset end) override;
  void committed(std::uint64_t batch) override;
  void append_refused(std::uint64_t batch, wire::ErrorCode error) override;
  [[nodiscard]] base::Instant wake_at() const override;
  void tick() override;
  void resign() override;

  [[nodiscard]] std::optional<std::int32_t> coordinator_epoch() const override;
  void markers_written(const base::TransactionalId& id) override;

  void take(txn::Output output);
  void count_memory();

  TransactionHost* host_;
  std::unique_ptr<txn::TransactionCoordinator> core_;  // while it loads or is active
  std::shared_ptr<MarkerTerm> term_;                   // while it is active
  // Its part of the node's TransactionMemory.
  std::size_t busy_bytes_ = 0;
  std::size_t cached_bytes_ = 0;
  std::size_t stored_ids_ = 0;
};

}  // namespace moldau::broker
