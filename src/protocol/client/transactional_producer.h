// TransactionalProducer writes records, and a group's offsets, so that all of them count or none.
// With a Consumer that has `read_committed` it reads, processes and writes exactly once:
//
//   co_await producer.init();                        // ends what a predecessor left open
//   co_await producer.committed(group, partitions);  // where the consumer begins
//   // For each round: poll, send() the results, send_offsets() of what was read, commit().
//
// The first send after init(), commit() or abort() opens a transaction. After a failure, state()
// says what to do. One call at a time, on one loop. close() is awaited before destruction; the
// Cluster outlives it. Source: KIP-98, KIP-360, KIP-447, KIP-890.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/group_member.h"
#include "client/producer.h"

namespace moldau::client {

struct TransactionOptions {
  base::TransactionalId id;
  base::Milliseconds32 timeout{60'000};  // the coordinator aborts a transaction that is older
  int version_max = 2;                   // of the protocol; 2 needs transaction.version=2
};

// Who has read the records whose offsets are sent. The group refuses a member that has lost its
// partitions. A consumer that assigns its partitions itself names only the group.
struct GroupPlace {
  base::GroupId group;
  std::string member_id;
  std::int32_t generation = -1;
  std::optional<std::string> instance_id;
};

enum class TransactionState : std::uint8_t {
  kNeedsInit,   // new, fenced or timed out: init() takes the id, also from another producer
  kUsable,      // a transaction may be open
  kMustAbort,   // the transaction is not committed and will not be: abort(), if need be again
  kCommitting,  // the coordinator has not responded: commit() again, or init()
};

class TransactionalProducer {
 public:
  using Result = ClientResult<void>;

  // `producer` is used with acks=all and idempotence. A delivery says nothing about the commit.
  TransactionalProducer(Cluster& cluster, TransactionOptions options, ProducerOptions producer = {},
                        OnDelivery on_delivery = {});
  TransactionalProducer(const TransactionalProducer&) = delete;
  TransactionalProducer& operator=(const TransactionalProducer&) = delete;
  ~TransactionalProducer();

  // In any state. When it has succeeded, each earlier transaction of the id has ended.
  rt::Task<Result> init();

  // As Producer's. A record that is not accepted leaves the transaction as it was.
  rt::Task<Result> send(base::TopicName topic, record::NewRecord record,
                        std::optional<base::PartitionIndex> partition = {}, DeliveryTag tag = 0);
  [[nodiscard]] bool try_send(const base::TopicName& topic, const record::NewRecord& record,
                              std::optional<base::PartitionIndex> partition = {},
                              DeliveryTag tag = 0);
  rt::Task<Result> flush();
  rt::Task<Result> send_offsets(GroupPlace place, std::vector<GroupOffset> offsets);
  // The group's offsets by partition, once no open transaction has sent one; -1 where it has none.
  rt::Task<ClientResult<std::vector<GroupOffset>>> committed(
      base::GroupId group, std::vector<base::TopicPartition> partitions);

  // Delivers all records first.
  rt::Task<Result> commit();
  // Drops the records that have not been sent.
  rt::Task<Result> abort();
  // A transaction that is open stays so, until the next init() or its timeout.
  rt::Task<> close();

  [[nodiscard]] TransactionState state() const;
  // After commit() has failed: whether the transaction may be committed all the same.
  [[nodiscard]] bool in_doubt() const;
  [[nodiscard]] base::ProducerId producer_id() const;
  [[nodiscard]] base::ProducerEpoch epoch() const;

 private:
  [[nodiscard]] Result check_usable() const;
  rt::Task<> drop_records();

  std::unique_ptr<internal::TxnSession> session_;
  Producer producer_;
  TransactionState state_ = TransactionState::kNeedsInit;
};

}  // namespace moldau::client
