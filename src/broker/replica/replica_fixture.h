// A replica with its peers, and short ways to step it. Only *_test.cc files include this.
#pragma once

#include <initializer_list>

#include "replica/replica.h"

namespace moldau::replica {

using base::BrokerEpoch;
using base::BrokerId;
using base::Instant;
using base::LeaderEpoch;
using base::Offset;
using base::PartitionEpoch;
using std::chrono::milliseconds;
using std::chrono::seconds;
using wire::ErrorCode;

constexpr Instant at(std::int64_t ms) { return Instant{milliseconds(ms)}; }

inline std::vector<BrokerId> ids(std::initializer_list<int> numbers) {
  std::vector<BrokerId> result;
  for (const int n : numbers) result.emplace_back(n);
  return result;
}

struct Start {
  int self = 1;
  int leader = 1;
  int leader_epoch = 5;
  int partition_epoch = 10;
  std::vector<BrokerId> replicas = ids({1});
  std::vector<BrokerId> isr = ids({1});
  int min_isr = 1;
  LogOffsets log;
};

inline Registration registration_of(const Start& setup) {
  return {.leader = BrokerId(setup.leader),
          .leader_epoch = LeaderEpoch(setup.leader_epoch),
          .partition_epoch = PartitionEpoch(setup.partition_epoch),
          .replicas = setup.replicas,
          .isr = setup.isr};
}

// A replica with its registration applied at time 0, and all other brokers alive with epoch 100+id.
struct Fixture {
  Replica replica;
  Output first;

  explicit Fixture(const Start& setup)
      : replica({.self = BrokerId(setup.self), .min_insync_replicas = setup.min_isr}, setup.log) {
    first = replica.step(registration_of(setup), at(0));
    BrokersChanged brokers;
    for (const BrokerId id : setup.replicas) {
      brokers.brokers.push_back({.id = id, .epoch = BrokerEpoch(100 + id.value()), .alive = true});
    }
    static_cast<void>(replica.step(brokers, at(0)));
  }

  Output append(std::int64_t end) { return replica.step(Appended{Offset(end)}, at(0)); }
  Output sync(std::int64_t end, std::int64_t ms = 0) {
    return replica.step(Synced{Offset(end)}, at(ms));
  }
  Output fetched(int id, std::int64_t offset, std::int64_t ms = 0,
                 std::optional<std::int64_t> broker_epoch = {}) {
    return replica.step(
        FollowerFetched{.id = BrokerId(id),
                        .broker_epoch = BrokerEpoch(broker_epoch.value_or(100 + id)),
                        .fetch_offset = Offset(offset),
                        .log_start = Offset(0),
                        .leader_end = replica.log_end()},
        at(ms));
  }
  Output park(ProduceToken token, std::int64_t required, int acks = -1,
              Instant deadline = base::kNever) {
    return replica.step(ParkProduce{.token = token,
                                    .required = Offset(required),
                                    .acks = static_cast<std::int16_t>(acks),
                                    .deadline = deadline},
                        at(0));
  }
  std::int64_t high_watermark() const { return replica.high_watermark().value(); }
};

inline Start three(std::initializer_list<int> isr, int min_isr = 1) {
  return {.replicas = ids({1, 2, 3}), .isr = ids(isr), .min_isr = min_isr};
}

}  // namespace moldau::replica
