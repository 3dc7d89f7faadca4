// A hole is a run of offsets for which a log has placeholders, because damage took the records here
// or on the leader from which it copied. Another replica may have them. Plain values; any loop.
#pragma once

#include <optional>
#include <vector>

#include "base/ids.h"
#include "record/batch.h"

namespace moldau::storage {

// It lies within one segment.
struct Hole {
  base::Offset from{0};
  base::Offset upto{0};  // exclusive
  bool ends_transaction = false;

  friend bool operator==(const Hole&, const Hole&) = default;
};

struct Holes {
  std::vector<Hole> all;  // ascending
  // The log's first files are missing from this offset on.
  std::optional<base::Offset> missing_from;
  // The lowest other loss that no placeholder stands for.
  std::optional<base::Offset> unplaced;
};

// The offsets of a part of a hole hold these batches; compaction has removed what lies between.
struct Patch {
  base::Offset from{0};
  base::Offset upto{0};  // exclusive
  std::vector<record::StoredBatch> batches;
};

}  // namespace moldau::storage
