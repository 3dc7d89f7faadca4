// Builds abort markers for transactions that are open in a mirror topic and whose real markers will
// never arrive from the source cluster. These functions may run on any event loop.
#pragma once

#include <set>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "logstate/producer_state.h"
#include "record/batch.h"

namespace moldau::linker {

// Returns one abort marker for each open transaction, at consecutive offsets starting with `first`.
[[nodiscard]] std::vector<record::StoredBatch> abort_markers(
    const logstate::ProducerState& producers, base::Offset first, base::Timestamp now);

// Returns whether promoting this log (making the mirror writable) must append promotion_markers().
// That is so if some producer does not yet count as inherited, that is, as having written only
// before a promotion; see logstate::ProducerEntry::inherited_at(), which is given `promoted_at`. It
// is also so if the topic is a fork (it began with another topic's records), and an inherited
// producer wrote only below `forked_at`, where the fork's own records begin. Markers are avoided
// otherwise: each takes an offset, and some consumers of non-transactional topics fail at such a
// gap.
[[nodiscard]] bool needs_promotion_markers(const logstate::ProducerState& producers,
                                           base::Offset promoted_at, base::Offset forked_at);
// Returns the batches that are appended when a mirror becomes writable, at offsets starting with
// `first`. They are an abort marker for each open transaction and for each producer that wrote only
// below `forked_at` (see needs_promotion_markers()), and then one marker that makes this cluster
// inherit the source cluster's producers.
[[nodiscard]] std::vector<record::StoredBatch> promotion_markers(
    const logstate::ProducerState& producers, base::Offset first, base::Timestamp now,
    base::Offset forked_at);

// Adds abort markers to `batches`, the fetched batches that follow offset `from`. `purged` names
// the producers whose open transaction has been compacted away at the source. Each marker takes an
// unused offset before its producer's next batch, or replaces that batch if it is a marker that
// compaction has emptied. If neither is possible because no offset at all is unused there, the
// transaction has lost no marker in this range and stays open.
//
// Returns false if there are unused offsets, but too few for all markers.
[[nodiscard]] bool insert_abort_markers(const logstate::ProducerState& producers,
                                        std::set<base::ProducerId> purged, base::Offset from,
                                        std::vector<record::StoredBatch>& batches);

}  // namespace moldau::linker
