// A hole is a range of offsets for which a log has placeholder batches, because damage destroyed
// the records here or on the leader from which the log copied. Another replica may still have them.
// Plain values; any loop.
#pragma once

#include <optional>
#include <vector>

#include "base/ids.h"
#include "record/batch.h"

namespace moldau::storage {

// A Hole lies within one segment.
struct Hole {
  base::Offset from{0};
  base::Offset upto{0};  // exclusive
  bool ends_transaction = false;

  friend bool operator==(const Hole&, const Hole&) = default;
};

struct Holes {
  std::vector<Hole> all;  // ascending
  // If the log's first segment files are missing, the offset at which the missing records begin.
  std::optional<base::Offset> missing_from;
  // The lowest offset of any other loss for which the log has no placeholder.
  std::optional<base::Offset> unplaced;
};

// A Patch has the batches that fill the offsets [from, upto) of a hole. Compaction has removed the
// records at any offsets that the batches do not cover.
struct Patch {
  base::Offset from{0};
  base::Offset upto{0};  // exclusive
  std::vector<record::StoredBatch> batches;
};

}  // namespace moldau::storage
