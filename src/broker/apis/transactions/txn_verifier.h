// Before a producer's first batch of a transaction is appended to a partition, the leader asks the
// transaction's coordinator whether the partition belongs to the transaction, or has it added
// (KIP-890). TxnVerifier sends the questions of one loop, many in one AddPartitionsToTxn request.
// Source: Kafka's AddPartitionsToTxnManager.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "base/ids.h"
#include "logstate/verifications.h"
#include "rt/scope.h"
#include "rt/task.h"
#include "wire/error_code.h"

namespace moldau::broker {

class ApiContext;

// A producer says that this partition is in its transaction.
struct TxnClaim {
  base::TransactionalId transactional_id;
  base::ProducerId producer_id{-1};
  base::ProducerEpoch producer_epoch{-1};
  base::TopicIdPartition id;
  base::TopicName topic;
  bool add = false;              // version 2 of the protocol: the coordinator adds the partition
  bool abortable_known = false;  // the client understands TRANSACTION_ABORTABLE
  base::Sequence sequence{0};    // of a client's batch
};

struct TxnAdmission {
  // The coordinator's, or kNetworkException when no response came.
  wire::ErrorCode error = wire::ErrorCode::kNone;
  std::uint64_t guard = logstate::kNoGuard;  // for the append
};

// On the loop of the partition. Asks only when the producer has no open transaction there.
rt::Task<TxnAdmission> admit_to_transaction(ApiContext* shard, TxnClaim claim);

class TxnVerifier {
 public:
  TxnVerifier(ApiContext& shard, rt::Loop& loop) : shard_(&shard), scope_(loop) {}

  // transaction.partition.verification.enable. Any loop.
  [[nodiscard]] bool enabled() const { return enabled_.load(std::memory_order_relaxed); }
  void set_enabled(bool enabled) { enabled_.store(enabled, std::memory_order_relaxed); }

  // Asks again for a while when the producer's previous transaction has not ended yet.
  rt::Task<wire::ErrorCode> verify(TxnClaim claim);

  // Whoever waits gets kNotLeaderOrFollower, now and later.
  void shut() { scope_.stop(); }
  rt::Task<> stop() { co_await scope_.stop_and_join(); }

 private:
  struct Question;
  using Questions = std::vector<std::shared_ptr<Question>>;
  // What waits for one coordinator.
  struct Queue {
    Questions waiting;
    std::size_t senders = 0;
    bool sender_starts = false;  // it takes all that comes in this turn of the loop
  };

  rt::Task<wire::ErrorCode> ask(const TxnClaim* claim);
  rt::Task<> send_all(base::BrokerId coordinator);
  rt::Task<> send(base::BrokerId coordinator, Questions questions);
  [[nodiscard]] static Questions take_batch(Questions& waiting);

  ApiContext* shard_;
  std::atomic<bool> enabled_ = true;
  std::map<base::BrokerId, Queue> queues_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
