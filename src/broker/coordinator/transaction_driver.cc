// Each call of the runtime is one step of the core.
#include "coordinator/transaction_driver.h"

#include <utility>

#include "base/assert.h"
#include "coordinator/transaction_host.h"
#include "metadata/metadata_version.h"

namespace moldau::broker {

TransactionDriver::TransactionDriver(TransactionHost& host, ReplicaManager& replicas,
                                     Partition& partition)
    : CoordinatorRuntime(host.kind_, replicas, partition), host_(&host) {}

void TransactionDriver::ask(const txn::Request& request, base::ProducerId unused_id,
                            base::PoolOwner owner, TransactionWait& wait) {
  // Leaders add partitions for their producers, so all open transactions count as one owner.
  constexpr base::PoolOwner kOpenTransactions{1};
  if (!std::holds_alternative<txn::Init>(request.body)) owner = kOpenTransactions;
  base::PoolReserve& reserve = host_->memory_->reserve;
  const base::PoolLevel level{host_->node_bytes(), txn::new_ids_bytes_max(host_->settings_)};
  txn::Output output = core_->step({.token = reinterpret_cast<coord::Token>(&wait),
                                    .unused_id = unused_id,
                                    .node_bytes = level.used,
                                    .room_for_id = reserve.room(owner, level)},
                                   request, moment());
  reserve.took(owner, std::max(core_->memory_bytes(), counted_bytes_) - counted_bytes_, level);
  take(std::move(output));
}

void TransactionDriver::count_bytes(std::size_t bytes) {
  if (bytes == counted_bytes_) return;
  // Unsigned numbers wrap round, so this subtracts too.
  host_->memory_->bytes.fetch_add(bytes - std::exchange(counted_bytes_, bytes),
                                  std::memory_order_relaxed);
}

void TransactionDriver::take(txn::Output output) {
  count_bytes(core_->memory_bytes());
  // Before the append: who asks again does so before it is written, and shares its batch.
  for (txn::Answer& answer : output.answers) {
    auto& wait = *reinterpret_cast<TransactionWait*>(answer.token);
    wait.reply = std::move(answer.reply);
    wait.done.set();
  }
  for (const std::string& note : output.notes) {
    host_->kind_.notes.write(base::LogLevel::kInfo, "{}", {note});
  }
  submit(std::move(output.append));
  // Last, since it may step the core again.
  for (txn::Markers& markers : output.markers) host_->markers_.send(term_, std::move(markers));
}

void TransactionDriver::begin_load() {
  ASSERT(core_ == nullptr);
  ASSERT(counted_bytes_ == 0);
  core_ = std::make_unique<txn::TransactionCoordinator>(host_->settings_, host_->outcomes_);
}

std::expected<void, std::string> TransactionDriver::replay(const coord::LoadedRecord& loaded) {
  return core_->replay(loaded.record);
}

void TransactionDriver::abandon_load() { core_.reset(); }

void TransactionDriver::activate() {
  ASSERT(term_ == nullptr);
  term_ = std::make_shared<MarkerTerm>(MarkerTerm{.owner = this});
  host_->gate().void_holds();
  count_bytes(core_->memory_bytes());
}

void TransactionDriver::image_changed(const ImagePtr& image) {
  core_->set_feature_level(image->feature_level(metadata::kTransactionFeature));
}

void TransactionDriver::committed(std::uint64_t batch) { take(core_->committed(batch, moment())); }

void TransactionDriver::append_refused(std::uint64_t batch, wire::ErrorCode error) {
  take(core_->append_refused(batch, error, moment()));
}

base::Instant TransactionDriver::wake_at() const { return core_->wake_at(); }

void TransactionDriver::tick() { take(core_->step(coord::Tick{}, moment())); }

void TransactionDriver::resign() {
  term_.reset();
  host_->gate().void_holds();
  take(core_->resign());
  core_.reset();
  count_bytes(0);
}

// The present one, not that of the load: the leader epoch rises also while one broker goes on
// leading.
std::optional<std::int32_t> TransactionDriver::coordinator_epoch() const {
  if (!in_charge()) return std::nullopt;
  return partition().replica()->leader_epoch().value();
}

void TransactionDriver::markers_written(const base::TransactionalId& id) {
  ASSERT(active());
  take(core_->markers_written(id, moment()));
}

}  // namespace moldau::broker
