// An EpochHistory says which leader epoch wrote which committed offsets of the metadata log. A
// replica keeps it also for offsets below its log start, so that it can check a snapshot or a
// peer's log against its own. Each span is true by itself, so a history may have gaps. These are
// value types, usable on any loop.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"

namespace moldau::raft {

// The offsets [start, end) were written in `epoch`. The epoch may have more offsets on either side.
struct EpochSpan {
  base::LeaderEpoch epoch{0};
  base::Offset start{0};
  base::Offset end{0};
  std::optional<base::Timestamp> began;  // The timestamp of the epoch's first batch, if known.
  friend bool operator==(const EpochSpan&, const EpochSpan&) = default;
};

// The spans are sorted by epoch, and each epoch has at most one.
using EpochHistory = std::vector<EpochSpan>;
// A history with more spans drops its oldest, so that the file moldau.committed stays within 4 KiB.
inline constexpr std::size_t kEpochSpansMax = 128;
inline constexpr std::size_t kEpochSpanBytes = 28;

// Adds to `history` the part of `span` that lies below the offset `limit`.
void add_span(EpochHistory& history, EpochSpan span, base::Offset limit);
// Returns an offset of `ours` at which the other log must have a different record, or nullopt if
// the two histories do not contradict each other.
[[nodiscard]] std::optional<base::Offset> find_conflict(const EpochHistory& ours,
                                                        const EpochHistory& theirs);

void append_history(std::vector<std::byte>& bytes, const EpochHistory& history);
[[nodiscard]] EpochHistory decode_history(base::Bytes bytes);

}  // namespace moldau::raft
