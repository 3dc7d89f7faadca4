// PartitionTransactions is a leader's part in transactions: which batch may open one, in which
// order a producer's batches wait for their coordinator, and how long each is open. It is a member
// of its Partition.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>

#include "base/ids.h"
#include "base/time.h"
#include "logstate/verifications.h"
#include "record/validate.h"
#include "rt/loop.h"
#include "rt/sync.h"
#include "wire/error_code.h"

namespace moldau::broker {

class Partition;

class PartitionTransactions {
 public:
  // `turn` is the signal on which the partition's appends wait until they are next in order.
  PartitionTransactions(const Partition& partition, rt::Loop& loop, rt::Signal& turn)
      : partition_(&partition), loop_(&loop), turn_(&turn) {}

  // Reports whether the producer has an open transaction in this partition, with that epoch.
  [[nodiscard]] bool is_open(base::ProducerId producer, base::ProducerEpoch epoch) const;
  // Returns a verification guard. Take it before the coordinator is asked to verify the
  // transaction, and pass it with the append. A transaction marker that is appended in between
  // invalidates it. The log must be prepared (storage::Log::prepare()).
  [[nodiscard]] std::expected<std::uint64_t, wire::ErrorCode> begin_verification(
      const logstate::TxnOpening& opening);
  // Describes the oldest open transaction, which holds the last stable offset back. Its age is
  // measured by this node's clock, because record timestamps come from the producer's. For a
  // transaction that began under another leader, the age counts from the first call of
  // stable_offset_holder().
  struct Holder {
    base::ProducerId producer_id;
    base::Duration age;
  };
  [[nodiscard]] std::optional<Holder> stable_offset_holder();

  // These four keep a producer's batches in order while one waits for the transaction coordinator.
  // That batch stays out of the partition's queue of appends, where it would block all producers.
  // It joins a "line" instead: a queue for its producer alone, which the producer's later batches
  // have to join too.
  [[nodiscard]] bool has_line(base::ProducerId producer) const;
  [[nodiscard]] std::uint64_t join_line(base::ProducerId producer);
  rt::Task<> wait_in_line(base::ProducerId producer, std::uint64_t place);
  void leave_line(base::ProducerId producer);

  // --- For the partition's appends
  // Reports whether the guard still allows the batch to open its transaction.
  [[nodiscard]] bool is_verified(const record::BatchHeader& header, std::uint64_t guard) const;
  // Reports whether this batch would overtake an earlier one of its producer that has failed
  // verification and will be retried. It is true only if the log has no state for the producer,
  // because the log would then accept any sequence number.
  [[nodiscard]] bool overtakes_unverified(const record::BatchHeader& header) const;
  void note_opened(base::ProducerId producer);
  void marker_appended(base::ProducerId producer, base::ProducerEpoch epoch);
  // Is called instead of marker_appended() when the partition's append policy keeps transaction
  // markers out of the log. A late batch still must not reopen the transaction that has ended.
  void marker_skipped(base::ProducerId producer, base::ProducerEpoch epoch);
  void role_changed();

 private:
  struct Line {
    std::uint64_t next = 0;
    std::uint64_t serving = 0;
  };
  struct State {
    logstate::Verifications verifications;
    std::map<base::ProducerId, Line> lines;
    // When each transaction was opened; its marker removes the entry.
    std::map<base::ProducerId, base::Instant> open_since;
  };
  [[nodiscard]] State& state();

  const Partition* partition_;
  rt::Loop* loop_;
  rt::Signal* turn_;
  std::unique_ptr<State> state_;  // null until a transaction comes
};

}  // namespace moldau::broker
