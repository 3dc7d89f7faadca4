// What to copy, merge, expire and trust. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "base/ids.h"
#include "base/time.h"
#include "tier/manifest.h"

namespace moldau::tier {

// So many small segments become one.
inline constexpr std::size_t kMergedSegments = 8;
// Expiry and merging pause while a manifest has so much garbage.
inline constexpr std::size_t kGarbageMax = 1024;

// Below this offset the manifest and a log with these leader epochs have the same batches.
[[nodiscard]] base::Offset common_end(const Manifest& manifest,
                                      std::span<const logstate::EpochEntry> epochs,
                                      base::Offset log_end);

// Whether an object that no manifest names begins with a batch that such a log lacks. Only
// committed batches are uploaded, so it may be the last copy of acknowledged records.
[[nodiscard]] bool is_last_copy(const ObjectId& orphan,
                                std::span<const logstate::EpochEntry> epochs, base::Offset log_end);

struct CopyRules {
  std::int64_t sync_ms = 0;       // moldau.tier.sync.ms, less the time between two looks
  std::int64_t lag_ms = 0;        // remote.copy.lag.ms, with -1 resolved; 0: at once
  std::int64_t lag_bytes = 0;     // remote.copy.lag.bytes, likewise
  std::size_t segment_bytes = 0;  // of a full segment in the store
};
struct CopyFacts {
  base::Offset copied{0};
  base::Offset stable{0};
  base::Offset closed{0};  // where the last local segment begins
  base::Offset wanted{0};  // by `moldau tier sync`, or by local retention
  std::uint64_t uncopied_bytes = 0;
  std::int64_t since_synced_ms = 0;  // since a copy last reached the last stable offset
  std::int64_t behind_ms = 0;        // for how long there has been something to copy
};
struct CopyPlan {
  base::Offset all_upto{0};
  base::Offset full_upto{0};  // above `all_upto` only full segments are copied
};
[[nodiscard]] CopyPlan plan_copy(const CopyRules& rules, const CopyFacts& facts);

// How many of the last segments should become one; 0 for none. Records that were copied more than
// `span_ms` apart stay apart, because a segment expires with its newest record.
[[nodiscard]] std::size_t segments_to_merge(const Manifest& manifest, std::size_t segment_bytes,
                                            std::int64_t span_ms);

// Takes expired segments off the front of a manifest, into its garbage.
class Expiry {
 public:
  struct Terms {
    base::Offset log_start{0};
    base::Offset high_watermark{0};  // nothing at or above it expires
    std::int64_t retention_ms = -1;
    std::int64_t retention_bytes = -1;
    std::uint64_t uncopied_bytes = 0;  // at least
    base::Timestamp now{0};
    base::Timestamp garbage_due{0};
  };
  Expiry(const Manifest& manifest, const Terms& terms);

  // Whether anything would change.
  [[nodiscard]] bool is_due(const Manifest& manifest) const;
  // Whether the first page has to be read and given to drop_from_page().
  [[nodiscard]] bool needs_page(const Manifest& manifest) const;
  void drop_from_page(Manifest& manifest, const Page& page);
  // After the pages.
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
