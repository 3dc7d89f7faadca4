// What a coordinator knows of one transactional id: its producer, and the transaction that is open
// or was the last. Plain values; any loop. Source: TransactionMetadata.java, TransactionState.java
// (4.4).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"

namespace moldau::txn {

// Frozen: the numbers are those of the records. Kafka never writes the last two.
enum class State : std::int8_t {
  kEmpty = 0,
  kOngoing = 1,
  kPrepareCommit = 2,
  kPrepareAbort = 3,
  kCompleteCommit = 4,
  kCompleteAbort = 5,
  kDead = 6,
  kPrepareEpochFence = 7,
};
inline constexpr std::array<std::string_view, 8> kStateNames{
    "Empty",          "Ongoing",       "PrepareCommit", "PrepareAbort",
    "CompleteCommit", "CompleteAbort", "Dead",          "PrepareEpochFence"};

[[nodiscard]] constexpr std::string_view name_of(State state) {
  return kStateNames[static_cast<std::size_t>(state)];
}

// From this version of the protocol on, the end of each transaction raises the epoch (KIP-890).
inline constexpr std::int16_t kEpochBumpVersion = 2;
// No client gets this epoch, so that its last one can still be fenced.
inline constexpr base::ProducerEpoch kFencingEpoch{32767};
inline constexpr base::ProducerEpoch kLastClientEpoch{32766};

struct Producer {
  base::ProducerId id = base::kNoProducerId;
  base::ProducerEpoch epoch = base::kNoProducerEpoch;

  friend bool operator==(const Producer&, const Producer&) = default;
};

using Partitions = std::set<base::TopicPartition>;

struct Transaction {
  Producer producer;
  base::ProducerId previous_producer_id = base::kNoProducerId;  // before the last change
  base::ProducerId next_producer_id = base::kNoProducerId;      // once the markers are written
  State state = State::kEmpty;
  std::int16_t version = 0;  // of the protocol, as the last request spoke it
  base::Milliseconds32 timeout{0};
  base::Timestamp started = base::kNoTimestamp;
  base::Timestamp updated = base::kNoTimestamp;
  Partitions partitions;

  // These are in no record.
  base::ProducerEpoch last_epoch = base::kNoProducerEpoch;  // with which a request is a retry
  bool aborted_by_producer = false;                         // false also when it is not known
  std::uint64_t batch = 0;                                  // of the append that wrote this

  // Decided, and waiting for its markers.
  [[nodiscard]] bool prepared() const {
    return state == State::kPrepareCommit || state == State::kPrepareAbort;
  }
  [[nodiscard]] bool open() const { return state == State::kOngoing || prepared(); }
  [[nodiscard]] base::ProducerEpoch epoch_before() const {
    if (producer.epoch == base::ProducerEpoch(0)) return kLastClientEpoch;
    return base::ProducerEpoch(static_cast<std::int16_t>(producer.epoch.value() - 1));
  }
  // By its producer. A timeout may have updated it since.
  [[nodiscard]] base::Timestamp last_used() const {
    return state == State::kEmpty ? updated : started;
  }

  // Whether this cluster has given the producer its id, now or just before its epochs ran out.
  [[nodiscard]] bool has_issued(const Producer& other) const {
    return other.id == producer.id || other.id == next_producer_id ||
           (other.id == previous_producer_id && other.epoch >= kLastClientEpoch &&
            producer.epoch == base::ProducerEpoch(0));
  }

  friend bool operator==(const Transaction&, const Transaction&) = default;
};

}  // namespace moldau::txn
