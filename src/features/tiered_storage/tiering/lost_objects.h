// What a partition needs to go on when the store has lost or damaged some of its objects. A store
// that is away or refuses a request has lost nothing: that stays an error. One loop.
#pragma once

#include <optional>
#include <vector>

#include "storage/remote_part.h"
#include "tiering/archive.h"

namespace moldau::tiering {

// The end of the segment or page with this offset, if the records there cannot be read.
[[nodiscard]] rt::Task<Result<std::optional<base::Offset>>> end_of_loss(
    const Archive* archive, const tier::Manifest* manifest, base::Offset offset);

// The producers at the manifest's end. Without the last index they follow from an earlier one and
// the batches since. Without those batches the result has every open transaction, and lacks the
// sequence numbers that are not known, as if their producers had expired.
[[nodiscard]] rt::Task<Result<logstate::ProducerState>> producers_at_end(
    const Archive* archive, const tier::Manifest* manifest, logstate::ForkEpochs fork);

// An offset at which a log can begin, since the producers there are known.
struct Border {
  base::Offset offset{0};
  logstate::ProducerState producers;
};

// The end of the first segment that reaches `least`. Without its index, the manifest's end.
[[nodiscard]] rt::Task<Result<Border>> border_from(const Archive* archive,
                                                   const tier::Manifest* manifest,
                                                   base::Offset least, logstate::ForkEpochs fork);

// The batches from `from` on, which only a disk still has.
struct LocalTail {
  base::Offset from{INT64_MAX};
  base::SharedBytes batches = {};
};

// Yields the offsets that cannot be read in the segment or page at range.from, or the range itself
// if it lies behind the manifest's end. With `commits`, readers pass over them from then on.
// Earlier losses have to be given up first. A segment keeps the tail's batches.
[[nodiscard]] rt::Task<Result<std::vector<storage::OffsetRange>>> give_up(
    const Archive* archive, storage::OffsetRange range, bool commits, LocalTail tail = {});

}  // namespace moldau::tiering
