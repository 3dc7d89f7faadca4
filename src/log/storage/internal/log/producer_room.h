// The logs of a loop share producer_bytes_max. When about 70 % of it are used, finished
// producers make way, whichever log has them, and the oldest first:
//   1. Those whose last batch is a marker. Their coordinator refuses a late batch, and fences a
//      zombie. The newest stay, since a promotion tells from them how a transaction has ended.
//   2. Only after the limit was exceeded, by producers that nobody could refuse: those of fetched
//      or recovered batches that have expired by their log's timestamps. Otherwise a new replica
//      would hold the producers of the whole log.
// Any other producer may retry without end. So these go only when the table is full, and so few
// that the alert stays on:
//   3. Those that have been idle for 15 minutes, and whose batches are committed.
//   4. As in 2, with an age of 15 minutes.
// A producer that was forgotten continues with any sequence. A leader refuses a new one only when
// none can make way. The log's loop.
#pragma once

#include <cstddef>

#include "base/pool_owner.h"
#include "record/batch.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// Counts the producers of all logs, and forgets finished ones if there are too many.
void make_room_for_producers(StoreState& store);
// Updates the loop's total after a change of the log's producers, which took `bytes_before`. It may
// forget producers of any log.
void count_producers(LogState& log, std::size_t bytes_before);
// Call this for each appended or recovered batch. A recent timestamp shows that all batches from
// `offset` on are recent, whatever their own timestamps say, so rules 2 and 4 above spare their
// producers.
void note_batch_time(LogState& log, base::Offset offset, base::Timestamp timestamp);
// Returns an error if the batch's producer is new to the log, and `owner`, who is charged for its
// memory, has no room for it.
[[nodiscard]] Result<void> check_room_for_producer(LogState& log, const record::BatchHeader& header,
                                                   base::PoolOwner owner);

}  // namespace moldau::storage::internal
