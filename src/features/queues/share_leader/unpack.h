// What order and delay need of the inside of batches: the keys and timestamps of their records, and
// a batch without the records that a member has not acquired. Both belong on rt::Work.
#pragma once

#include <cstddef>
#include <optional>
#include <span>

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

// Cuts each batch of which less than half is acquired, as compaction would. A batch stays whole if
// that fails, because a client gives up an acquired offset whose record is missing.
[[nodiscard]] base::ByteChain cut_batches(const base::ByteChain& batches,
                                          std::span<const share::Acquired> acquired);

}  // namespace moldau::broker::share_leader
