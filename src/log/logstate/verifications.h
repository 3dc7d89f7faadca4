// Verifications are the transactions that a leader has asked their coordinator about (KIP-890).
// Asking takes time, and the transaction may end meanwhile: a batch appended behind its marker
// would open a transaction that nobody ends. So whoever asks first takes a guard, a marker voids
// the guards of its producer, and only a batch with a valid guard may open a transaction. In memory
// only, and only on the leader. Pure. Source: storage/.../log/VerificationStateEntry.java.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <utility>

#include "base/ids.h"

namespace moldau::logstate {

// Of one partition. Beyond it the oldest guard becomes void, and its batch is refused.
inline constexpr std::size_t kVerificationsMax = 10'000;

// For a batch that continues an open transaction.
inline constexpr std::uint64_t kNoGuard = 0;
// Always valid: transaction.partition.verification.enable is off.
inline constexpr std::uint64_t kUnverifiedGuard = std::numeric_limits<std::uint64_t>::max();

// The batch with which a producer wants to open its transaction on a partition.
struct TxnOpening {
  base::ProducerId producer_id{-1};
  base::ProducerEpoch epoch{-1};
  base::Sequence sequence{0};
  // Version 2 of the protocol: the leader adds the partition, and each transaction has an epoch.
  bool adds = false;
};

class Verifications {
 public:
  // The guard for the batch. Batches of one producer and epoch share it until a marker comes.
  [[nodiscard]] std::uint64_t begin(const TxnOpening& opening);
  [[nodiscard]] bool holds(base::ProducerId producer, base::ProducerEpoch epoch,
                           std::uint64_t guard) const;
  // Whether the batch would overtake one that failed its verification and is going to come again.
  // For producers of which the log knows no sequence, and would take any.
  [[nodiscard]] bool overtakes(base::ProducerId producer, base::ProducerEpoch epoch,
                               base::Sequence sequence) const;
  void marker_appended(base::ProducerId producer, base::ProducerEpoch epoch);
  // A replica that does not lead misses markers.
  void clear();

  [[nodiscard]] std::size_t size() const { return entries_.size(); }

 private:
  using Key = std::pair<base::ProducerId, base::ProducerEpoch>;
  struct Entry {
    std::uint64_t guard = kNoGuard;
    base::Sequence first_sequence{0};
    bool adds = false;
  };

  std::map<Key, Entry> entries_;
  std::map<std::uint64_t, Key> by_age_;
  std::uint64_t last_guard_ = kNoGuard;
};

}  // namespace moldau::logstate
