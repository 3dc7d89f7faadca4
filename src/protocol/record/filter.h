// Builds a batch again without some of its records, as compaction leaves it: offsets, timestamps,
// sequences and codec stay, the batch still covers its whole range of offsets (so that what its
// producer may send again is still known), and a batch of format 0 or 1 becomes one of format 2. A
// batch that keeps a tombstone gets a delete horizon, the time from which on the tombstone may go
// (KIP-534). Where nothing changes the original bytes are the result. Source:
// clients/.../common/record/internal/MemoryRecords.java (filterTo). Any loop; belongs on rt::Work.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/time.h"
#include "record/batch.h"
#include "record/compression.h"
#include "record/error.h"
#include "record/reader.h"

namespace moldau::record {

class RecordChoice {
 public:
  virtual ~RecordChoice() = default;
  // Asked once for each record, in order. Of a large batch it gets what OutlineReader gives.
  [[nodiscard]] virtual bool keep(const RecordView& record) = 0;
};

struct FilterOptions {
  // Its header stays when no record does.
  bool keep_empty = false;
  // Of a batch that needs a horizon and has none. With -1 it gets none.
  base::Timestamp delete_horizon{-1};
  // Whether it needs one although it has no tombstone: a marker of a transaction without data.
  bool needs_horizon = false;
  // A batch that unpacks to more is read piece by piece, and only what stays of it is held.
  std::size_t whole_bytes_max = std::size_t{8} << 20;
};

struct FilteredBatch {
  std::optional<StoredBatch> batch;  // nothing: it is gone
  std::int32_t records_read = 0;
  std::int32_t records_kept = 0;
};

[[nodiscard]] Result<FilteredBatch> filter_batch(const BatchView& batch, RecordChoice& choice,
                                                 const FilterOptions& options,
                                                 CodecContexts& contexts);

// The batch as if it had ended at `end`; empty when no record is left. `horizon`: as in
// FilterOptions.
[[nodiscard]] Result<base::SharedBytes> cut_batch(const BatchView& batch, base::Offset end,
                                                  base::Timestamp horizon);

// Only the header of the batch: what filter_batch() leaves when no record is kept.
[[nodiscard]] StoredBatch empty_batch(const BatchHeader& header);

}  // namespace moldau::record
