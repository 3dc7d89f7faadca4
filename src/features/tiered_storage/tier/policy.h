// Decides what a leader uploads, merges and expires, and how far a manifest agrees with a log.
// Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "base/ids.h"
#include "base/time.h"
#include "tier/manifest.h"

namespace moldau::tier {

// The number of small segments that are merged into one.
inline constexpr std::size_t kMergedSegments = 8;
// Expiry and the merging of segments pause while a manifest has at least this many objects that
// wait for deletion (Manifest::garbage).
inline constexpr std::size_t kGarbageMax = 1024;

// Returns the offset below which the manifest and a log with these leader epochs have the same
// batches.
[[nodiscard]] base::Offset common_end(const Manifest& manifest,
                                      std::span<const logstate::EpochEntry> epochs,
                                      base::Offset log_end);

// Returns whether an orphan, an object that no manifest names, begins with a batch that a log with
// these epochs lacks. Only committed batches are uploaded, so such an object may be the last copy
// of acknowledged records.
[[nodiscard]] bool is_last_copy(const ObjectId& orphan,
                                std::span<const logstate::EpochEntry> epochs, base::Offset log_end);

struct CopyRules {
  // moldau.tier.sync.ms, less a margin for the time between two copy cycles.
  std::int64_t sync_ms = 0;
  // remote.copy.lag.ms, with -1 resolved. 0 means no delay.
  std::int64_t lag_ms = 0;
  // remote.copy.lag.bytes, with -1 resolved. 0 means no delay.
  std::int64_t lag_bytes = 0;
  // The size of a full segment in the store.
  std::size_t segment_bytes = 0;
};
struct CopyFacts {
  base::Offset copied{0};
  base::Offset stable{0};
  // The base offset of the local segment that holds the last stable offset.
  base::Offset closed{0};
  // The offset up to which the records must be uploaded at once, because `moldau tier sync` or
  // local retention needs that.
  base::Offset wanted{0};
  std::uint64_t uncopied_bytes = 0;
  // The time since an upload last reached the last stable offset.
  std::int64_t since_synced_ms = 0;
  // For how long there have been records to upload.
  std::int64_t behind_ms = 0;
};
struct CopyPlan {
  base::Offset all_upto{0};
  // Between `all_upto` and this offset, only full segments are uploaded.
  base::Offset full_upto{0};
};
[[nodiscard]] CopyPlan plan_copy(const CopyRules& rules, const CopyFacts& facts);

// Returns how many of the last segments should be merged into one, or 0 for no merge. Records that
// were uploaded more than `span_ms` apart are not merged, because a segment expires with its newest
// record.
[[nodiscard]] std::size_t segments_to_merge(const Manifest& manifest, std::size_t segment_bytes,
                                            std::int64_t span_ms);

// Applies retention to a manifest: moves the expired segments at its start to its garbage.
class Expiry {
 public:
  struct Terms {
    base::Offset log_start{0};
    // No record at or above this offset expires.
    base::Offset high_watermark{0};
    std::int64_t retention_ms = -1;
    std::int64_t retention_bytes = -1;
    // A lower bound of the bytes that only the local log has. They count towards `retention_bytes`.
    std::uint64_t uncopied_bytes = 0;
    base::Timestamp now{0};
    base::Timestamp garbage_due{0};
  };
  Expiry(const Manifest& manifest, const Terms& terms);

  // Returns whether expiry would change the manifest.
  [[nodiscard]] bool is_due(const Manifest& manifest) const;
  // Returns whether the first page has to be read and passed to drop_from_page().
  [[nodiscard]] bool needs_page(const Manifest& manifest) const;
  void drop_from_page(Manifest& manifest, const Page& page);
  // Expires the segments outside the pages and raises the manifest's start. Call it after the calls
  // of drop_from_page().
  void finish(Manifest& manifest);

 private:
  [[nodiscard]] bool is_expired(const Extent& extent) const;
  [[nodiscard]] bool take(const Extent& extent);

  Terms terms_;
  base::Offset start_;
  std::uint64_t kept_bytes_;
};

// Moves all segments and pages into the garbage, and leaves the manifest empty at `offset`.
void discard_all(Manifest& manifest, base::Offset offset, base::Timestamp garbage_due);

}  // namespace moldau::tier
