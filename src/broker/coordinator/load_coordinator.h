// Reads the log of a partition of an internal topic into its coordinator, a buffer at a time, in
// turns that let the loop do its other work. On the loop of the partition. Source:
// CoordinatorLoaderImpl.java (4.4).
#pragma once

#include <cstddef>
#include <expected>
#include <string>

#include "base/ids.h"
#include "coord/coordinator_core.h"
#include "replication/partition.h"
#include "rt/task.h"

namespace moldau::broker {

class ReplicaManager;

// Takes the records and transaction markers of a log, in order.
class RecordReplay {
 public:
  // An error ends the load.
  [[nodiscard]] virtual std::expected<void, std::string> replay(
      const coord::LoadedRecord& loaded) = 0;
  virtual void replay_marker(base::ProducerId producer_id, bool commit) = 0;
  // When false, a record without a key ends the load.
  [[nodiscard]] virtual bool skips_keyless() const { return false; }

 protected:
  ~RecordReplay() = default;
};

// The end of what was read, or why it could not be. Ends early when the partition is not led here
// any more. The caller keeps the partition in use.
[[nodiscard]] rt::Task<std::expected<base::Offset, std::string>> load_coordinator(
    ReplicaManager* replicas, Partition* partition, RecordReplay* core, std::size_t bytes_max);

// The same for the offsets from `at` to before `end`, of a log that is prepared.
[[nodiscard]] rt::Task<std::expected<void, std::string>> replay_range(
    ReplicaManager* replicas, Partition* partition, RecordReplay* core, base::Offset at,
    base::Offset end, std::size_t bytes_max);

// The same for what one read yields, which is at least one batch. Returns where that ends.
[[nodiscard]] rt::Task<std::expected<base::Offset, std::string>> replay_piece(
    ReplicaManager* replicas, Partition* partition, RecordReplay* core, base::Offset at,
    base::Offset end, std::size_t bytes_max);

}  // namespace moldau::broker
