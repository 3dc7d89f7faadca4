// Limits the memory for producer state. The logs of a loop share producer_bytes_max. When about
// 70 % of it is used, finished producers are forgotten, in whichever log, and the oldest first:
//   1. Those whose last batch is a transaction marker. Their coordinator refuses a late batch, and
//      fences a zombie. The newest stay, because the promotion of a mirror topic learns from them
//      how a transaction has ended.
//   2. Producers of fetched or recovered batches that have expired by their log's timestamps. This
//      applies only after the limit was exceeded, which such batches can cause because they cannot
//      be refused. Otherwise a new replica would hold the producers of the whole log.
// Any other producer may still retry a batch at any time. So the following are forgotten only when
// the limit is reached, and so few of them that the alert about this limit stays on:
//   3. Those that have been idle for 15 minutes, and whose batches are committed.
//   4. As in 2, with an age of 15 minutes.
// A producer that was forgotten may continue with any sequence number. A leader refuses a new
// producer only when no other can be forgotten. Use on the log's loop.
#pragma once

#include <cstddef>

#include "base/pool_owner.h"
#include "record/batch.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// Counts the producers of all logs, and forgets finished ones if there are too many.
void make_room_for_producers(StoreState& store);
// Updates the loop's total memory for producer state after a change of the log's producers.
// `bytes_before` is the memory that they took before the change. It may forget producers of any
// log.
void count_producers(LogState& log, std::size_t bytes_before);
// Call this for each appended or recovered batch. If its timestamp is recent, all batches from
// `offset` on count as recent, whatever their own timestamps say. Their producers are then not
// forgotten as expired (rules 2 and 4 at the top of this file).
void note_batch_time(LogState& log, base::Offset offset, base::Timestamp timestamp);
// Returns an error if the batch's producer is new to the log, and `owner`, who is charged for its
// memory, has no room for it.
[[nodiscard]] Result<void> check_room_for_producer(LogState& log, const record::BatchHeader& header,
                                                   base::PoolOwner owner);

}  // namespace moldau::storage::internal
