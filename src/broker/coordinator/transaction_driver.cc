// Each call of the runtime is one step of the core.
#include "coordinator/transaction_driver.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "coordinator/transaction_host.h"
#include "metadata/metadata_version.h"
#include "replication/replica_manager.h"
#include "replication/topic_lookup.h"

namespace moldau::broker {

TransactionDriver::TransactionDriver(TransactionHost& host, ReplicaManager& replicas,
                                     Partition& partition)
    : CoordinatorRuntime(host.kind_, replicas, partition), host_(&host) {}

void TransactionDriver::ask(const txn::Request& request, base::ProducerId unused_id,
                            base::PoolOwner owner, TransactionWait& wait) {
  // In version 2 leaders add partitions for their producers, so those count as one owner.
  constexpr base::PoolOwner kOpenTransactions{1};
  const auto* add = std::get_if<txn::Add>(&request.body);
  if (add != nullptr && add->version >= txn::kEpochBumpVersion) owner = kOpenTransactions;
  base::PoolReserve& reserve = host_->memory_->reserve;
  const base::PoolLevel level = host_->level();
  txn::Output output = core_->step({.token = reinterpret_cast<coord::Token>(&wait),
                                    .unused_id = unused_id,
                                    .node_bytes = level.used,
                                    .room_for_id = reserve.room(owner, level)},
                                   request, moment());
  reserve.took(owner, std::max(core_->busy_bytes(), busy_bytes_) - busy_bytes_, level);
  if (output.lacks_room) reserve.note_refusal(loop().now());
  take(std::move(output));
}

void TransactionDriver::recall(const base::TransactionalId& id, base::Offset offset,
                               const txn::Transaction* found) {
  take(core_->recall(id, offset, found));
}

void TransactionDriver::expire(std::span<const txn::StoredRecord> records, TransactionWait& wait) {
  take(core_->expire(reinterpret_cast<coord::Token>(&wait), records, moment()));
}

void TransactionDriver::count_memory() {
  const auto count = [](std::atomic<std::size_t>& sum, std::size_t& part, std::size_t value) {
    // Unsigned numbers wrap round, so this subtracts too.
    if (value != part) sum.fetch_add(value - std::exchange(part, value), std::memory_order_relaxed);
  };
  TransactionMemory& memory = *host_->memory_;
  count(memory.busy_bytes, busy_bytes_, core_ ? core_->busy_bytes() : 0);
  count(memory.cached_bytes, cached_bytes_, core_ ? core_->cached_bytes() : 0);
  count(memory.stored_ids, stored_ids_, core_ ? core_->stored_count() : 0);
}

void TransactionDriver::take(txn::Output output) {
  count_memory();
  if (output.expiry_due) host_->begin_expiry(partition().id());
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
  ASSERT(busy_bytes_ == 0);
  txn::Settings settings = host_->settings_;
  // Each partition has a fixed part of the cache, so none has to make way for another.
  const ImagePtr image = replicas().image();
  if (const metadata::Topic* topic = image->topic(kTransactionsTopic)) {
    settings.cached_bytes_max =
        settings.bytes_max / 2 / std::max<std::size_t>(topic->partitions.size(), 1);
  }
  loop().fill_random(std::as_writable_bytes(std::span(&settings.secret, 1)));
  core_ = std::make_unique<txn::TransactionCoordinator>(settings, host_->outcomes_);
}

std::expected<void, std::string> TransactionDriver::replay(const coord::LoadedRecord& loaded) {
  return core_->replay(loaded.record, loaded.offset);
}

void TransactionDriver::abandon_load() { core_.reset(); }

void TransactionDriver::activate() {
  ASSERT(term_ == nullptr);
  term_ = std::make_shared<MarkerTerm>(MarkerTerm{.owner = this});
  host_->gate().void_holds();
}

void TransactionDriver::image_changed(const ImagePtr& image) {
  core_->set_feature_level(image->feature_level(metadata::kTransactionFeature));
}

void TransactionDriver::appended(std::uint64_t batch, base::Offset end) {
  core_->appended(batch, end);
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
  count_memory();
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
