// TierAccess is what tiering may do with a log. A tiered log has two starts. Everything in
// `internal` knows only the local one; the true one is in a note beside the segments, so that a
// replica knows it without the store. A log that these calls had to load counts as not prepared,
// and release() unloads it again. The log's loop.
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

// What a replica knows of its place in the partition's history. The numbers are frozen.
enum class Standing : std::uint8_t {
  kUnknown = 0,  // it has no note: it is new, or was away when the topic became tiered
  kPartial = 1,  // a new beginning was cut short, and the log must be emptied
  kBehind = 2,   // the store may have records beyond its end
  kKnown = 3,
};

// Of the manifest that a log has last left records to. All is zero where nothing is known.
struct TierBasis {
  std::int64_t switches = 0;
  CompactionMarks marks;
  base::LeaderEpoch epoch{0};  // its highest; only with marks

  friend bool operator==(const TierBasis&, const TierBasis&) = default;
};

// Where a log goes on, and what it has to know of the batches before.
struct Seed {
  base::Offset log_start{0};
  base::Offset offset{0};
  std::vector<logstate::EpochEntry> epochs;
  base::SharedBytes producers;  // a snapshot at `offset`
  TierBasis basis;
};

class TierAccess {
 public:
  explicit TierAccess(Log& log) : log_(&log) {}

  void attach(std::shared_ptr<RemotePart> remote) const;
  [[nodiscard]] std::shared_ptr<RemotePart> remote() const;  // null without one

  [[nodiscard]] Standing standing() const;
  // It has given up or passed over records because a manifest had them.
  [[nodiscard]] bool relies_on_store() const;
  [[nodiscard]] static TierBasis basis(const Log& log);
  [[nodiscard]] bool is_saved() const;
  [[nodiscard]] rt::Task<Result<void>> save(Standing standing) const;

  // Log::epochs() and Log::producers() are complete from its return to the next await.
  [[nodiscard]] rt::Task<Result<void>> load() const;
  void release() const;
  [[nodiscard]] bool is_loaded() const;

  // Of local offsets.
  [[nodiscard]] rt::Task<Result<ReadResult>> read(ReadRequest request) const;
  [[nodiscard]] rt::Task<Result<std::vector<logstate::AbortedTxn>>> aborted(
      OffsetRange range) const;
  // These two need the log loaded.
  [[nodiscard]] std::vector<base::Offset> segment_bases() const;
  struct Size {
    std::uint64_t at_least = 0;
    std::uint64_t about = 0;
  };
  [[nodiscard]] Size size_from(base::Offset offset) const;

  // Below this offset local retention wants no records. It loads the log only when that is likely
  // to be above the local start.
  [[nodiscard]] rt::Task<Result<base::Offset>> locally_expired() const;
  // Raises the local start. The caller knows that the store has this log's batches below `offset`.
  [[nodiscard]] rt::Task<Result<void>> offload(base::Offset offset, TierBasis basis) const;
  // As Log::delete_records_to().
  [[nodiscard]] rt::Task<Result<void>> raise_start(base::Offset offset) const;
  // Drops all local records. The standing is kBehind afterwards.
  [[nodiscard]] rt::Task<Result<void>> begin_at(Seed seed) const;

  // From the call until let_compact(), no run of compaction begins. Returns when none is under way.
  [[nodiscard]] rt::Task<> hold_compaction(rt::StopToken token) const;
  void let_compact() const;

 private:
  Log* log_;
};

}  // namespace moldau::storage
