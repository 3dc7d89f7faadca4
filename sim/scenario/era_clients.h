// The producer and the consumer of a world whose storage goes back. Each call is a new process of
// an application. One loop.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "client/cluster.h"
#include "rt/task.h"
#include "sim/scenario/era_ledger.h"

namespace moldau::sim {

struct EraWrite {
  enum class End : std::uint8_t { kCommit, kAbort, kAbandon };

  RecordSet records;
  std::string transactional_id;  // empty: no transaction
  int version = 2;               // of the transaction protocol
  End end = End::kCommit;
  std::function<void()> before_end;
};

// Each record is a batch. The ledger gets their offsets.
rt::Task<client::ClientResult<void>> write_era_records(client::Cluster* cluster, EraLedger* ledger,
                                                       EraWrite write);

// Adds all that the topic serves. Where the store's part gives errors, it goes on with the disk's.
rt::Task<client::ClientResult<void>> read_era_records(client::Cluster* cluster, std::string topic,
                                                      bool read_committed, Served* into);

}  // namespace moldau::sim
