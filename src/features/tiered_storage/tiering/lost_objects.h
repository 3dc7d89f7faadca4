// Lets a partition continue when some of its objects in the store are missing or damaged. A store
// that is unreachable or rejects a request has lost nothing, so that stays an error. One loop.
#pragma once

#include <optional>
#include <vector>

#include "storage/remote_part.h"
#include "tiering/archive.h"

namespace moldau::tiering {

// If the records at this offset cannot be read, returns the end of their segment or page. Otherwise
// it returns nullopt.
[[nodiscard]] rt::Task<Result<std::optional<base::Offset>>> end_of_loss(
    const Archive* archive, const tier::Manifest* manifest, base::Offset offset);

// Returns the producer state at the manifest's end. If the last index is lost, it replays the
// batches since an earlier index. If those batches are lost too, the result has every open
// transaction but lacks the unknown sequence numbers, as if their producers had expired.
[[nodiscard]] rt::Task<Result<logstate::ProducerState>> producers_at_end(
    const Archive* archive, const tier::Manifest* manifest, logstate::ForkEpochs fork);

// An offset at which a local log can start, because the producer state there is known.
struct Border {
  base::Offset offset{0};
  logstate::ProducerState producers;
};

// Returns an offset at or above `least` at which a local log can start: the end of the first
// segment that reaches `least`, or the manifest's end if that segment's index is lost.
[[nodiscard]] rt::Task<Result<Border>> border_from(const Archive* archive,
                                                   const tier::Manifest* manifest,
                                                   base::Offset least, logstate::ForkEpochs fork);

// The batches from the offset `from` on, which only a replica's disk still has.
struct LocalTail {
  base::Offset from{INT64_MAX};
  base::SharedBytes batches = {};
};

// Returns the offsets that cannot be read in the segment or page at range.from, or the range itself
// if it lies beyond the manifest's end. If `commits` is set, it also accepts the loss: it changes
// the manifest so that readers skip those offsets. Losses at lower offsets have to be accepted
// first. A segment that is written again for this keeps the batches of `tail`.
[[nodiscard]] rt::Task<Result<std::vector<storage::OffsetRange>>> give_up(
    const Archive* archive, storage::OffsetRange range, bool commits, LocalTail tail = {});

}  // namespace moldau::tiering
