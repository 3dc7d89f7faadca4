// AbsentKeys checks whether compaction explains why another replica's log lacks records that this
// replica has. It collects the keys of those records. A record counts as explained only if the
// other log has a later one with its key, or if its transaction was aborted. Pure; calls with
// compressed batches should run on a worker thread (rt::Work).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/ids.h"
#include "record/batch.h"
#include "record/compression.h"

namespace moldau::broker {

class AbsentKeys {
 public:
  // Adds the keys of a batch of this replica. Call it in offset order, for the batches that the
  // other log lacks and for all transaction markers. Tombstones below `purged_upto` need no
  // explanation, because compaction may have removed them for their age.
  void add(const record::BatchView& own, base::Offset purged_upto);
  // Removes the keys that a batch of the other log explains. Call it in offset order, for that
  // log's transaction markers and for the batches that its compaction has passed.
  void explain_by(const record::BatchView& theirs);

  // Returns how many keys are still unexplained.
  [[nodiscard]] std::size_t size() const;
  // Reports whether some keys belong to a transaction whose marker has not been seen.
  [[nodiscard]] bool awaits_marker() const;
  // Returns the highest offset of an unexplained record, or kNoOffset if there is none.
  [[nodiscard]] base::Offset last_offset() const;

 private:
  // Maps the hash of a key to the offset of its last record.
  using Offsets = std::map<std::uint64_t, base::Offset>;

  void end_transaction(const record::BatchView& control);

  // The keys of each open transaction, by producer. kNoProducerId has those of all other records.
  std::map<base::ProducerId, Offsets> keys_;
  // A filter with a bit set for each key hash that was added. Most keys of the other log fail it,
  // which saves their lookups in `keys_`; those are slow because they miss the CPU's caches.
  std::vector<bool> filter_;
  record::CodecContexts contexts_;
};

}  // namespace moldau::broker
