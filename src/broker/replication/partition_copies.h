// Partition::Copies has the operations of a leader whose log is a copy of another log, as in a
// cluster link. It appends batches at the offsets that they already have, and truncates what the
// other log does not have. It is only a handle to the partition, and must outlive its calls.
#pragma once

#include <cstdint>
#include <vector>

#include "replication/partition.h"

namespace moldau::broker {

class Partition::Copies {
 public:
  explicit Copies(Partition& partition) : partition_(&partition) {}

  // Waits until `ticket`, from Partition::take_append_ticket(), is first in the partition's queue
  // of appends. From then on no client appends, until the caller calls end_turn().
  rt::Task<> wait_for_turn(std::uint64_t ticket) const;
  void end_turn() const { partition_->next_turn(); }
  // Appends the batches at the offsets in their headers, and gives them this leader's epoch. Call
  // it only when the log is prepared (storage::Log::prepare()) and has room for them.
  [[nodiscard]] ProduceOutcome append(std::vector<record::StoredBatch> batches) const;
  // Truncates all replicas to `end`, even if that removes committed records. Nothing may be
  // appended before the next leader epoch, because a replica that is down meanwhile could not tell
  // the new records from its old ones.
  rt::Task<> rewind(base::Offset end) const;

 private:
  Partition* partition_;
};

}  // namespace moldau::broker
