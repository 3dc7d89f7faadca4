// The transaction index of a segment (.txnindex): the aborted transactions whose markers lie there.
// It follows from the batches, of which a crash, a truncation or damage may leave it behind; then
// it is written anew, whole or not at all. A segment without such a transaction needs no file.
// An appended marker's entry waits in memory for the next sync of the log, which writes it before
// the recovery point passes the marker; above that point a start rebuilds the index. Callers
// see to it that the segment stays what it is meanwhile. One loop. Source:
// storage/.../log/{LogSegment,TransactionIndex,LogLoader}.java (behaviour).
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "logstate/aborted_txn.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

[[nodiscard]] base::SharedBytes encode_txn_index(std::span<const logstate::AbortedTxn> txns);

// What the segment's file has; kCorruptMessage when that cannot be right.
[[nodiscard]] rt::Task<Result<std::vector<logstate::AbortedTxn>>> read_txn_index(
    LogState& log, SegmentRef segment);

// The same with those that wait in memory.
[[nodiscard]] rt::Task<Result<std::vector<logstate::AbortedTxn>>> aborts_of(LogState* log,
                                                                            SegmentRef segment);

[[nodiscard]] bool has_unsaved_aborts(const LogState& log);
// Adds those whose markers lie below `upto`, and are on the disk, to their files. New names are
// durable with the next sync of the directory.
[[nodiscard]] rt::Task<Result<void>> save_aborts(LogState* log, base::Offset upto);

// Writes it anew; what it has now. Walks the batches from the newest producer snapshot on that is
// not above the segment: a transaction may have begun before it.
[[nodiscard]] rt::Task<Result<std::vector<logstate::AbortedTxn>>> rebuild_txn_index(
    LogState& log, SegmentRef segment);

// The same for segments in a row. `producers` is empty for the first; afterwards it has those at
// the segment's end.
[[nodiscard]] rt::Task<Result<void>> rebuild_txn_index(
    LogState* log, SegmentRef segment, std::optional<logstate::ProducerState>* producers);

// At a start, when the log's end is known: entries of markers at and above `durable` may be missing
// or too many, and `newest_abort` is the last marker there of an aborted transaction, if any. Finds
// damage in the others, too.
[[nodiscard]] rt::Task<Result<void>> recover_txn_indexes(LogState& log, base::Offset durable,
                                                         base::Offset newest_abort);

// The segment was cut and ends at `offset`.
[[nodiscard]] rt::Task<Result<void>> truncate_txn_index(LogState& log, SegmentRef segment,
                                                        base::Offset offset);

// The aborted transactions that overlap [from, upto).
[[nodiscard]] rt::Task<Result<std::vector<logstate::AbortedTxn>>> aborted_txns(LogState& log,
                                                                               base::Offset from,
                                                                               base::Offset upto);

}  // namespace moldau::storage::internal
