// TierAccess has the operations that tiered storage may perform on a log. A tiered log has two
// start offsets. The code in `internal` knows only the local one. The true one, which includes the
// object store, is in the file moldau.tier beside the segments (the tier note), so that a replica
// knows it without the store. A log that these calls had to load still counts as not prepared, and
// release() unloads it again. Use on the log's loop.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "logstate/leader_epoch_cache.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "storage/log.h"
#include "storage/remote_part.h"

namespace moldau::storage {

// What a replica knows about how its log relates to the records in the object store. The numbers
// are frozen.
enum class Standing : std::uint8_t {
  // No tier note exists: the replica is new, or was down when the topic became tiered.
  kUnknown = 0,
  kPartial = 1,  // TierAccess::begin_at() was interrupted, and the log must be emptied
  kBehind = 2,   // the store may have records beyond the log's end
  kKnown = 3,
};

// Describes the manifest (a partition's list of objects in the store) on which the log last relied
// when it gave up or skipped local records. A field is zero if it is not known.
struct TierBasis {
  // The metadata::tier_switches() that the manifest's leaders had seen.
  std::int64_t switches = 0;
  CompactionMarks marks;
  base::LeaderEpoch epoch{0};  // the manifest's highest leader epoch; set only with `marks`

  friend bool operator==(const TierBasis&, const TierBasis&) = default;
};

// The offset at which an emptied log continues, and what the log must know about the batches before
// it, which only the store has.
struct Seed {
  base::Offset log_start{0};
  base::Offset offset{0};
  std::vector<logstate::EpochEntry> epochs;
  base::SharedBytes producers;  // a producer snapshot at `offset`
  TierBasis basis;
};

class TierAccess {
 public:
  explicit TierAccess(Log& log) : log_(&log) {}

  void attach(std::shared_ptr<RemotePart> remote) const;
  [[nodiscard]] std::shared_ptr<RemotePart> remote() const;  // null if none is attached

  [[nodiscard]] Standing standing() const;
  // Reports whether the log has deleted or skipped records because a manifest listed them.
  [[nodiscard]] bool relies_on_store() const;
  [[nodiscard]] static TierBasis basis(const Log& log);
  // Reports whether the tier note is on the disk.
  [[nodiscard]] bool is_saved() const;
  [[nodiscard]] rt::Task<Result<void>> save(Standing standing) const;

  // Loads the log unless it is loaded. Log::epochs() and Log::producers() are complete from the
  // return until the caller's next await.
  [[nodiscard]] rt::Task<Result<void>> load() const;
  void release() const;
  [[nodiscard]] bool is_loaded() const;

  // read() and aborted() cover only offsets that the local log has.
  [[nodiscard]] rt::Task<Result<ReadResult>> read(ReadRequest request) const;
  [[nodiscard]] rt::Task<Result<std::vector<logstate::AbortedTxn>>> aborted(
      OffsetRange range) const;
  // segment_bases() and size_from() need the log to be loaded.
  [[nodiscard]] std::vector<base::Offset> segment_bases() const;
  struct Size {
    std::uint64_t at_least = 0;
    std::uint64_t about = 0;
  };
  [[nodiscard]] Size size_from(base::Offset offset) const;

  // Returns the offset below which local retention would delete the records. It loads the log only
  // if that offset is likely to be above the local log start offset.
  [[nodiscard]] rt::Task<Result<base::Offset>> locally_expired() const;
  // Raises the local log start offset. The caller must know that the store has this log's batches
  // below `offset`.
  [[nodiscard]] rt::Task<Result<void>> offload(base::Offset offset, TierBasis basis) const;
  // Raises the true log start offset, up to which a manifest has given its records up already.
  [[nodiscard]] rt::Task<Result<void>> raise_start(base::Offset offset) const;
  // Drops all local records, and continues the log at seed.offset. The standing is kBehind
  // afterwards.
  [[nodiscard]] rt::Task<Result<void>> begin_at(Seed seed) const;

  // Keeps compaction from starting a run until let_compact(). Returns once no run is under way.
  [[nodiscard]] rt::Task<> hold_compaction(rt::StopToken token) const;
  void let_compact() const;

 private:
  Log* log_;
};

}  // namespace moldau::storage
