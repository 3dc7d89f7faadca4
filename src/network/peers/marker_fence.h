// A WriteTxnMarkers request that timed out may still arrive, after its retry. Unless the producer's
// epoch rises with each transaction (KIP-890), it would end the producer's next transaction. So a
// sender stamps each request with the number of those that it has given up, and a receiver rejects
// a stamp below the highest that it has seen. Kafka ignores the stamp. Pure; one for each loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>

#include "base/ids.h"
#include "wire/replication_tags.h"

namespace moldau::broker {

using wire::MarkerStamp;

class MarkerFence {
 public:
  // Senders that have given a request up. Beyond it, the one that did so longest ago is forgotten.
  static constexpr std::size_t kSendersMax = 4096;

  explicit MarkerFence(std::uint64_t sender) : sender_(sender) {}

  // On the coordinator's loop.
  [[nodiscard]] wire::UnknownTag stamp(base::BrokerId leader);
  void give_up(base::BrokerId leader) { ++given_up_[leader]; }

  // On the partition's loop. A sender that still waits for a rejected request sends it again.
  [[nodiscard]] bool admit(const MarkerStamp& stamp);

 private:
  std::uint64_t sender_;
  std::map<base::BrokerId, std::uint64_t> given_up_;
  std::map<std::uint64_t, std::uint64_t> highest_;  // by sender
  std::deque<std::uint64_t> senders_;               // of highest_, the last one raised last
};

}  // namespace moldau::broker
