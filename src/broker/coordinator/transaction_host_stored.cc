// The transactional ids that only the log has: they are read for a request, a list or their expiry.
#include <algorithm>
#include <string>
#include <utility>

#include "base/result.h"
#include "coordinator/load_coordinator.h"
#include "coordinator/transaction_host.h"
#include "replication/replica_manager.h"
#include "rt/sleep.h"
#include "txn/transaction_record.h"

namespace moldau::broker {
namespace {

// Of one read for several ids. The tombstones of what it yields fit into one batch.
constexpr std::size_t kStoredPieceBytes = std::size_t{128} << 10;

// Decodes the records at the first of some ascending offsets.
class StoredPiece final : public RecordReplay {
 public:
  explicit StoredPiece(std::span<const base::Offset> offsets) : offsets_(offsets) {}

  std::expected<void, std::string> replay(const coord::LoadedRecord& loaded) override {
    if (is_full() || !std::ranges::binary_search(offsets_, loaded.offset)) return {};
    std::optional<txn::TransactionRecord> decoded = TRY(txn::decode_record(loaded.record));
    if (!decoded || !decoded->transaction || decoded->transaction->open()) {
      return std::unexpected(std::string("a record is not that of a finished transaction"));
    }
    bytes_ += sizeof(txn::StoredRecord) + loaded.record.key.size();
    records.push_back({.offset = loaded.offset,
                       .id = std::move(decoded->id),
                       .transaction = std::move(*decoded->transaction)});
    return {};
  }
  void replay_marker(base::ProducerId, bool) override {}

  // What is left after a read that has ended at `end`.
  [[nodiscard]] std::span<const base::Offset> rest(base::Offset end) const {
    if (is_full()) end = records.back().offset + 1;
    return {std::ranges::lower_bound(offsets_, end), offsets_.end()};
  }

  std::vector<txn::StoredRecord> records;

 private:
  [[nodiscard]] bool is_full() const { return bytes_ >= kStoredPieceBytes; }

  std::span<const base::Offset> offsets_;
  std::size_t bytes_ = 0;
};

}  // namespace

rt::Task<TransactionHost::StoredRecords> TransactionHost::read_stored(
    base::TopicIdPartition id, std::span<const base::Offset>* offsets) {
  ASSERT(!offsets->empty());
  const std::weak_ptr<MarkerTerm> term = CO_TRY(active_driver(id))->term();
  // The driver may be gone after any await, but not before its term.
  const auto has_ended = [&] { return term.expired() || !term.lock()->owner->coordinator_epoch(); };
  const std::unexpected moved(wire::ErrorCode::kNotCoordinator);
  if (!co_await reads_.acquire(1, scope_.token())) co_return moved;
  // A read from the tail cache does not wait, and a list must let the loop do its other work.
  if (offsets->size() > 1) co_await rt::sleep_for(replicas_->loop(), base::Duration(0));
  Partition* partition = replicas_->partitions().find(id);
  if (partition == nullptr || has_ended()) {
    reads_.release(1);
    co_return moved;
  }
  const Partition::Use use(*partition);
  StoredPiece piece(*offsets);
  std::expected<base::Offset, std::string> end = partition->log()->log_start_offset();
  if (*end <= offsets->front()) {
    end = co_await replay_piece(replicas_, partition, &piece, offsets->front(),
                                partition->replica()->high_watermark(),
                                offsets->size() > 1 ? kStoredPieceBytes : 1);
  }
  reads_.release(1);
  if (has_ended()) co_return moved;
  if (!end) {
    kind_.notes.write(base::LogLevel::kWarn,
                      "a transactional id cannot be read from {}-{}, so its requests fail: {}",
                      {partition->topic(), id.partition, end.error()});
    co_return std::unexpected(wire::ErrorCode::kCoordinatorNotAvailable);
  }
  replicas_->loop().mark("transactional id read from the log");
  *offsets = piece.rest(*end);
  co_return std::move(piece.records);
}

rt::Task<std::expected<const txn::Transaction*, wire::ErrorCode>> TransactionHost::recall(
    base::TopicIdPartition id, const base::TransactionalId* name) {
  // During the read another request may change the id, and it may leave memory again.
  for (;;) {
    const txn::TransactionCoordinator* core = CO_TRY(coordinator(id));
    const std::optional<base::Offset> stored = core->stored_at(*name);
    if (!stored) co_return core->find(*name);
    const base::Offset offset = *stored;
    std::span<const base::Offset> offsets(&offset, 1);
    const std::vector<txn::StoredRecord> records = CO_TRY(co_await read_stored(id, &offsets));
    const bool found = !records.empty() && records.front().id == *name;
    TransactionDriver* driver = CO_TRY(active_driver(id));
    driver->recall(*name, offset, found ? &records.front().transaction : nullptr);
  }
}

void TransactionHost::begin_expiry(const base::TopicIdPartition& id) {
  if (scope_.stop_requested() || std::ranges::count(expiring_, id) > 0) return;
  expiring_.push_back(id);
  if (expiring_.size() == 1) scope_.spawn(expire_stored());
}

// One piece of one partition at a time, so that a week's ids can expire at once in little memory.
// After an error the next check tries again.
rt::Task<> TransactionHost::expire_stored() {
  for (; !expiring_.empty(); expiring_.pop_front()) {
    const base::TopicIdPartition id = expiring_.front();
    const auto core = coordinator(id);
    if (!core) continue;
    const std::vector<base::Offset> offsets = (*core)->stored_offsets();
    for (std::span<const base::Offset> left = offsets; !left.empty();) {
      const StoredRecords records = co_await read_stored(id, &left);
      const auto driver = active_driver(id);
      if (!records || !driver) break;
      TransactionWait wait(replicas_->loop());
      (*driver)->expire(*records, wait);
      co_await wait.done.wait();
      if (wait.reply.next != txn::Next::kAskAgain) break;
    }
  }
}

}  // namespace moldau::broker
