// What order and delay need of the inside of batches: the keys and timestamps of their records, the
// offsets that have lost theirs, and a batch without the records that a member has not acquired.
// All belong on rt::Work.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/sip_hash.h"
#include "share/deliveries.h"
#include "share_leader/read_ahead.h"

namespace moldau::broker::share_leader {

struct OutlineTerms {
  base::Offset from;
  std::size_t records_max = 0;
  base::SipKey secret;
};

// It ends before a batch that cannot be read. Nothing when that is the first.
[[nodiscard]] std::optional<share::Outline> outline_records(const ReadAhead& read,
                                                            const OutlineTerms& terms);

// Those of the offsets, which ascend, that lie in a batch of the read and have no record there. A
// batch that cannot be read counts as whole.
[[nodiscard]] std::vector<share::Offsets> removed_among(const ReadAhead& read,
                                                        std::span<const share::Offsets> offsets);

// Cuts each batch of which less than half is acquired, as compaction would. A batch stays whole if
// that fails, because a client gives up an acquired offset whose record is missing.
[[nodiscard]] base::ByteChain cut_batches(const base::ByteChain& batches,
                                          std::span<const share::Acquired> acquired);

}  // namespace moldau::broker::share_leader
