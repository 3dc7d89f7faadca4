// Which epoch wrote which committed offsets. A replica keeps this beyond the start of its log, so
// that it can check a snapshot or a peer's log against its own. Each span is true by
// itself, so a history may have gaps. Value types; any loop.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"

namespace moldau::raft {

// The epoch may reach further on both sides.
struct EpochSpan {
  base::LeaderEpoch epoch{0};
  base::Offset start{0};
  base::Offset end{0};
  std::optional<base::Timestamp> began;  // of the epoch's first batch
  friend bool operator==(const EpochSpan&, const EpochSpan&) = default;
};

// Sorted by epoch.
using EpochHistory = std::vector<EpochSpan>;
// The oldest go. Release 0.2.0 reads moldau.committed only up to a size of 4 KiB.
inline constexpr std::size_t kEpochSpansMax = 128;
inline constexpr std::size_t kEpochSpanBytes = 28;

// Adds the part of the span that lies below `limit`.
void add_span(EpochHistory& history, EpochSpan span, base::Offset limit);
// An offset of `ours` at which the other log has another record.
[[nodiscard]] std::optional<base::Offset> find_conflict(const EpochHistory& ours,
                                                        const EpochHistory& theirs);

void append_history(std::vector<std::byte>& bytes, const EpochHistory& history);
[[nodiscard]] EpochHistory decode_history(base::Bytes bytes);

}  // namespace moldau::raft
