#include "apis/transactions/txn_verifier.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/coordinator_topic.h"
#include "apis/on_partition.h"
#include "apis/transactions/transactions.h"
#include "base/backoff.h"
#include "coordinator/transaction_partition.h"
#include "replication/topic_lookup.h"
#include "rt/call.h"
#include "rt/sleep.h"
#include "rt/sync.h"
#include "wire/add_partitions_to_txn_request.h"
#include "wire/add_partitions_to_txn_response.h"

namespace moldau::broker {
namespace {

// The producer's later batches wait behind a question, also when its coordinator has moved.
constexpr base::Duration kVerificationTimeout = std::chrono::seconds(5);
constexpr std::size_t kQuestionsInRequestMax = 256;
// Requests in flight from a loop to a coordinator. Half of the connections stay free for markers,
// which the coordinator's responses may be waiting for.
constexpr std::size_t kVerificationsInFlightMax = kChannelsToBrokerMax / 2;
// The markers of the previous transaction usually take no longer.
constexpr base::Duration kFirstAddPause = std::chrono::milliseconds(1);

void add_claim(wire::AddPartitionsToTxnRequest& request, const TxnClaim& claim) {
  auto txn = std::ranges::find_if(request.transactions, [&](const auto& known) {
    return known.transactional_id == claim.transactional_id;
  });
  if (txn == request.transactions.end()) {
    txn = request.transactions.emplace(txn);
    txn->transactional_id = claim.transactional_id;
    txn->producer_id = claim.producer_id;
    txn->producer_epoch = claim.producer_epoch;
    txn->verify_only = !claim.add;
  }
  auto topic = std::ranges::find_if(txn->topics,
                                    [&](const auto& known) { return known.name == claim.topic; });
  if (topic == txn->topics.end()) {
    topic = txn->topics.emplace(topic);
    topic->name = claim.topic;
  }
  if (std::ranges::count(topic->partitions, claim.id.partition) == 0) {
    topic->partitions.push_back(claim.id.partition);
  }
}

wire::ErrorCode verdict_on(const TxnClaim& claim,
                           const wire::AddPartitionsToTxnResponse& response) {
  if (response.error_code != wire::ErrorCode::kNone) return response.error_code;
  for (const auto& txn : response.results_by_transaction) {
    if (txn.transactional_id != claim.transactional_id) continue;
    for (const auto& topic : txn.topic_results) {
      if (topic.name != claim.topic) continue;
      for (const auto& result : topic.results_by_partition) {
        if (result.partition_index == claim.id.partition) return result.partition_error_code;
      }
    }
  }
  return wire::ErrorCode::kNetworkException;
}

// What the coordinator tells a broker, in the words that a producer expects.
wire::ErrorCode for_producer(wire::ErrorCode error, const TxnClaim& claim) {
  using wire::ErrorCode;
  if (error == ErrorCode::kProducerFenced) return ErrorCode::kInvalidProducerEpoch;
  // Another partition of the request was unknown to the coordinator; the producer tries again.
  if (error == ErrorCode::kOperationNotAttempted) return ErrorCode::kCoordinatorNotAvailable;
  if (error == ErrorCode::kClusterAuthorizationFailed ||
      (error == ErrorCode::kTransactionAbortable && !claim.abortable_known)) {
    return ErrorCode::kInvalidTxnState;
  }
  return error;
}

}  // namespace

// Shared by the asker and the sender: either may end first.
struct TxnVerifier::Question {
  Question(rt::Loop& loop, TxnClaim asked) : claim(std::move(asked)), answered(loop) {}
  TxnClaim claim;
  rt::Signal answered;
  bool done = false;
  wire::ErrorCode error = wire::ErrorCode::kNetworkException;
};

rt::Task<TxnAdmission> admit_to_transaction(ApiContext* shard, TxnClaim claim) {
  const auto prepared = co_await prepared_partition(*shard, claim.id, base::kNoLeaderEpoch);
  if (!prepared) {
    const bool storage = prepared.error() == wire::ErrorCode::kKafkaStorageError;
    co_return TxnAdmission{.error =
                               storage ? prepared.error() : wire::ErrorCode::kNotLeaderOrFollower};
  }
  Partition& partition = **prepared;
  // After a promotion the transaction may be another cluster's, which nobody would end here.
  const bool may_be_promoted = partition.append_policy().may_get_foreign_transactions(partition);
  // Only the coordinator can fence a producer that has made way. After a restart only its
  // sequence shows that it has been here.
  const logstate::ProducerState& producers = partition.log()->producers();
  const bool forgotten = (producers.has_forgotten() || claim.sequence != base::Sequence(0)) &&
                         producers.find(claim.producer_id) == nullptr;
  if (!claim.add && !shard->txn_verifier().enabled() && !may_be_promoted && !forgotten) {
    co_return TxnAdmission{.guard = logstate::kUnverifiedGuard};
  }
  if (partition.transactions().is_open(claim.producer_id, claim.producer_epoch))
    co_return TxnAdmission{};
  const auto guard = partition.transactions().begin_verification({.producer_id = claim.producer_id,
                                                                  .epoch = claim.producer_epoch,
                                                                  .sequence = claim.sequence,
                                                                  .adds = claim.add});
  if (!guard) co_return TxnAdmission{.error = guard.error()};
  const Partition::Use use(partition);
  const base::LeaderEpoch leader_epoch = partition.replica()->leader_epoch();
  const wire::ErrorCode error = co_await shard->txn_verifier().verify(claim);
  // A change of leaders may have voided the guard, and producers give up on INVALID_TXN_STATE.
  if (partition.check_read(leader_epoch) != wire::ErrorCode::kNone) {
    co_return TxnAdmission{.error = wire::ErrorCode::kNotLeaderOrFollower};
  }
  // A batch of an ended transaction does not come again, so the next one must not wait for it.
  if (forgotten && (error == wire::ErrorCode::kInvalidTxnState ||
                    error == wire::ErrorCode::kTransactionAbortable)) {
    partition.transactions().marker_skipped(claim.producer_id, claim.producer_epoch);
  }
  co_return TxnAdmission{.error = error, .guard = *guard};
}

rt::Task<wire::ErrorCode> TxnVerifier::verify(TxnClaim claim) {
  rt::Loop& loop = scope_.loop();
  const config::ReplicationSettings& settings = shard_->broker().config().replication;
  const base::Instant give_up = loop.now() + settings.txn_add_patience;
  base::Backoff backoff(kFirstAddPause, settings.txn_add_backoff);
  wire::ErrorCode error = co_await ask(&claim);
  while (claim.add && error == wire::ErrorCode::kConcurrentTransactions && loop.now() < give_up) {
    co_await rt::sleep_for(loop, backoff.next(), scope_.token());
    error = co_await ask(&claim);
  }
  co_return for_producer(error, claim);
}

rt::Task<wire::ErrorCode> TxnVerifier::ask(const TxnClaim* claim) {
  if (scope_.stop_requested()) co_return wire::ErrorCode::kNotLeaderOrFollower;
  const auto coordinator = transaction_coordinator_of(*shard_->image(), claim->transactional_id);
  if (shard_->image()->topic(kTransactionsTopic) == nullptr) {
    // A producer that comes from another cluster has not looked for its coordinator here.
    BrokerServices& broker = shard_->broker();
    co_await rt::call(scope_.loop(), broker.loop0(), broker.transactions_topic().create());
  }
  if (!coordinator) co_return wire::ErrorCode::kCoordinatorNotAvailable;
  const auto question = std::make_shared<Question>(scope_.loop(), *claim);
  Queue& queue = queues_[*coordinator];
  queue.waiting.push_back(question);
  if (!queue.sender_starts && queue.senders < kVerificationsInFlightMax) {
    queue.sender_starts = true;
    ++queue.senders;
    scope_.spawn(send_all(*coordinator));
  }
  co_await question->answered.wait(scope_.loop().now() + kVerificationTimeout, scope_.token());
  if (!question->done) std::erase(queue.waiting, question);
  co_return scope_.stop_requested() ? wire::ErrorCode::kNotLeaderOrFollower : question->error;
}

// A request names a transactional id once, so a claim that contradicts an earlier one stays behind.
TxnVerifier::Questions TxnVerifier::take_batch(Questions& waiting) {
  Questions batch;
  Questions later;
  for (std::shared_ptr<Question>& question : waiting) {
    const TxnClaim& claim = question->claim;
    const auto contradicts = [&](const std::shared_ptr<Question>& taken) {
      const TxnClaim& other = taken->claim;
      return other.transactional_id == claim.transactional_id &&
             (other.producer_id != claim.producer_id ||
              other.producer_epoch != claim.producer_epoch || other.add != claim.add);
    };
    const bool fits =
        batch.size() < kQuestionsInRequestMax && std::ranges::none_of(batch, contradicts);
    (fits ? batch : later).push_back(std::move(question));
  }
  waiting = std::move(later);
  return batch;
}

rt::Task<> TxnVerifier::send_all(base::BrokerId coordinator) {
  Queue& queue = queues_[coordinator];
  queue.sender_starts = false;
  while (!queue.waiting.empty() && !scope_.stop_requested()) {
    co_await send(coordinator, take_batch(queue.waiting));
  }
  --queue.senders;
}

rt::Task<> TxnVerifier::send(base::BrokerId coordinator, Questions questions) {
  wire::AddPartitionsToTxnRequest request;
  for (const auto& question : questions) add_claim(request, question->claim);
  client::ClientResult<wire::AddPartitionsToTxnResponse> response;
  if (coordinator == shard_->node_id()) {
    response = co_await add_partitions_for_broker(shard_, std::move(request));
  } else {
    response = co_await shard_->replicas().brokers().call<wire::AddPartitionsToTxnResponse>(
        coordinator, std::move(request));
  }
  if (!response && response.error().kind != client::ClientErrorKind::kStopped) {
    shard_->peer_log().write(base::LogLevel::kWarn,
                             "cannot ask broker {} about transactions that it coordinates: {}",
                             {coordinator.value(), response.error().message});
  }
  for (const auto& question : questions) {
    if (response) question->error = verdict_on(question->claim, *response);
    question->done = true;
    question->answered.notify_all();
  }
}

}  // namespace moldau::broker
