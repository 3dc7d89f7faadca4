// CleanedTxns follows the transactions of a log while compaction walks it: which batches belong to
// an aborted one, so that their records go, and which end-of-transaction markers nobody needs any
// more, because nothing of their transaction is left. Fed with all that the segments' transaction
// indexes say of the range, and then with each batch in order; aborted transactions of which data
// was still there are collected for the new segment's index. Source:
// storage/.../log/CleanedTransactionMetadata.java. One owner.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "logstate/aborted_txn.h"
#include "record/batch.h"

namespace moldau::storage::internal {

class CleanedTxns {
 public:
  void add_aborted(const std::vector<logstate::AbortedTxn>& txns);
  // Whether the batch, which is no control batch, belongs to an aborted transaction.
  [[nodiscard]] bool is_aborted(const record::BatchHeader& header);
  // Whether the control batch may go.
  [[nodiscard]] bool is_spent_marker(const record::BatchView& batch);
  // Whether the control batch aborts a transaction that add_aborted() was not told of, although
  // records of it were there: they would have counted. Before is_spent_marker() for the batch.
  [[nodiscard]] bool is_unlisted_abort(const record::BatchView& batch) const;
  // Whether a transaction with records has begun that may still turn out to be such a one.
  [[nodiscard]] bool awaits_marker() const;
  // What the index of the segment being written needs; empties the list.
  [[nodiscard]] std::vector<logstate::AbortedTxn> take_index() { return std::exchange(index_, {}); }

 private:
  struct Aborted {
    logstate::AbortedTxn txn;
    bool has_data = false;
  };
  void begin_upto(base::Offset offset);

  std::multimap<base::Offset, logstate::AbortedTxn> ahead_;  // by first offset
  std::map<base::ProducerId, Aborted> aborted_;              // those begun and not ended
  // Producers with data that no abort claims; true: there were records.
  std::map<base::ProducerId, bool> committed_;
  std::vector<logstate::AbortedTxn> index_;
};

}  // namespace moldau::storage::internal
