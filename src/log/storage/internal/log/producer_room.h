// The logs of a loop share producer_bytes_max. When about 70 % of it are used, finished
// producers make way, whichever log has them, and the oldest first:
//   1. Those whose last batch is a marker. Their coordinator refuses a late batch, and fences a
//      zombie. The newest stay, since a promotion tells from them how a transaction has ended.
//   2. Those that have been idle for kRetriesEndAfter, and whose batches are committed.
//   3. Only after the limit was exceeded, by producers that nobody could refuse: those of fetched
//      or recovered batches whose timestamps are that old. When they were written is not known.
// A producer that was forgotten continues with any sequence. A leader refuses a new one only when
// none can make way. The log's loop.
#pragma once

#include <chrono>
#include <cstddef>

#include "base/pool_owner.h"
#include "base/time.h"
#include "record/batch.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// Three times the default delivery timeout of librdkafka, and over seven times that of Java.
inline constexpr base::Milliseconds64 kRetriesEndAfter = std::chrono::minutes(15);

// Counts the producers of all logs, and forgets finished ones if they are too many.
void make_room_for_producers(StoreState& store);
// After a change of the log's producers, which took `bytes_before`. May forget those of any log.
void count_producers(LogState& log, std::size_t bytes_before);
// Refuses a producer that is new to the log while its owner has no room.
[[nodiscard]] Result<void> check_room_for_producer(LogState& log, const record::BatchHeader& header,
                                                   base::PoolOwner owner);

}  // namespace moldau::storage::internal
