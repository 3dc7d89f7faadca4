// For a leader whose log is a copy of another log: it appends batches at their own offsets, and
// truncates what the other log does not have. A handle without state, which must outlive its calls.
#pragma once

#include <cstdint>
#include <vector>

#include "replication/partition.h"

namespace moldau::broker {

class Partition::Copies {
 public:
  explicit Copies(Partition& partition) : partition_(&partition) {}

  // Whoever holds the turn of a ticket knows that no client appends, until it ends the turn.
  rt::Task<> wait_for_turn(std::uint64_t ticket) const;
  void end_turn() const { partition_->next_turn(); }
  // At their own offsets, and in this leader's epoch. Only when the log is prepared and has room.
  [[nodiscard]] ProduceOutcome append(std::vector<record::StoredBatch> batches) const;
  // Truncates all replicas, committed records too. Nothing may be appended before the next leader
  // epoch: a replica that is away could not tell the new records from its old ones.
  rt::Task<> rewind(base::Offset end) const;

 private:
  Partition* partition_;
};

}  // namespace moldau::broker
