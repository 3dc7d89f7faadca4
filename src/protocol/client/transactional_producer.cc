// TransactionalProducer: which call may follow which, and what a failure leaves.
#include "client/transactional_producer.h"

#include <utility>

#include "base/result.h"
#include "client/internal/txn_session.h"

namespace moldau::client {
namespace {

ProducerOptions for_transactions(ProducerOptions options) {
  options.acks = -1;
  options.idempotent = true;
  return options;
}

// No response has told what became of the request.
bool is_unsettled(const ClientError& error) {
  return error.kind != ClientErrorKind::kBroker || Cluster::worth_retrying(error) ||
         error.code == wire::ErrorCode::kConcurrentTransactions;
}

}  // namespace

TransactionalProducer::TransactionalProducer(Cluster& cluster, TransactionOptions options,
                                             ProducerOptions producer, OnDelivery on_delivery)
    : session_(std::make_unique<internal::TxnSession>(cluster, std::move(options))),
      producer_(cluster, for_transactions(producer), std::move(on_delivery), session_.get()) {}

TransactionalProducer::~TransactionalProducer() = default;

TransactionState TransactionalProducer::state() const {
  const bool doomed = state_ == TransactionState::kUsable && session_->doomed_by().has_value();
  return doomed ? TransactionState::kMustAbort : state_;
}

bool TransactionalProducer::in_doubt() const { return session_->in_doubt(); }
base::ProducerId TransactionalProducer::producer_id() const { return session_->producer_id(); }
base::ProducerEpoch TransactionalProducer::epoch() const { return session_->epoch(); }

ClientResult<void> TransactionalProducer::check_usable() const {
  if (state_ != TransactionState::kUsable) {
    return fail(ClientErrorKind::kUsage,
                "transactional id " + session_->id().value() + ": " +
                    (state_ == TransactionState::kCommitting
                         ? "the commit has not been confirmed; commit again"
                         : "the producer does not have the id; initialize it first"));
  }
  const std::optional<ClientError>& reason = session_->doomed_by();
  if (reason) return std::unexpected(*reason);
  return {};
}

rt::Task<> TransactionalProducer::drop_records() {
  session_->doom({.kind = ClientErrorKind::kStopped, .message = "the transaction was aborted"});
  static_cast<void>(co_await producer_.flush());
}

rt::Task<ClientResult<void>> TransactionalProducer::init() {
  state_ = TransactionState::kNeedsInit;
  co_await drop_records();
  CO_TRY(co_await session_->init());
  state_ = TransactionState::kUsable;
  co_return {};
}

rt::Task<ClientResult<void>> TransactionalProducer::send(
    base::TopicName topic, record::NewRecord record, std::optional<base::PartitionIndex> partition,
    DeliveryTag tag) {
  CO_TRY(check_usable());
  co_return co_await producer_.send(std::move(topic), record, partition, tag);
}

bool TransactionalProducer::try_send(const base::TopicName& topic, const record::NewRecord& record,
                                     std::optional<base::PartitionIndex> partition,
                                     DeliveryTag tag) {
  return state() == TransactionState::kUsable && producer_.try_send(topic, record, partition, tag);
}

rt::Task<ClientResult<void>> TransactionalProducer::flush() {
  CO_TRY(check_usable());
  CO_TRY(co_await producer_.flush());
  co_return check_usable();
}

rt::Task<ClientResult<void>> TransactionalProducer::send_offsets(GroupPlace place,
                                                                 std::vector<GroupOffset> offsets) {
  CO_TRY(check_usable());
  Result sent = co_await session_->send_offsets(std::move(place), std::move(offsets));
  if (!sent) session_->doom(sent.error());
  co_return sent;
}

rt::Task<ClientResult<std::vector<GroupOffset>>> TransactionalProducer::committed(
    base::GroupId group, std::vector<base::TopicPartition> partitions) {
  co_return co_await session_->committed(std::move(group), std::move(partitions));
}

rt::Task<ClientResult<void>> TransactionalProducer::commit() {
  if (state_ != TransactionState::kCommitting) CO_TRY(co_await flush());
  Result done = co_await session_->commit();
  if (done) {
    state_ = TransactionState::kUsable;
  } else if (is_unsettled(done.error())) {
    state_ = TransactionState::kCommitting;
  } else if (internal::denies_commit(done.error())) {
    state_ = TransactionState::kUsable;
    session_->doom(done.error());
  } else {
    state_ = TransactionState::kNeedsInit;
  }
  co_return done;
}

rt::Task<ClientResult<void>> TransactionalProducer::abort() {
  if (state_ != TransactionState::kUsable) co_return check_usable();
  co_await drop_records();
  Result done = co_await session_->abort();
  if (!done && !is_unsettled(done.error())) state_ = TransactionState::kNeedsInit;
  co_return done;
}

rt::Task<> TransactionalProducer::close() {
  state_ = TransactionState::kNeedsInit;
  session_->stop();
  co_await producer_.close();
  co_await session_->close();
}

}  // namespace moldau::client
