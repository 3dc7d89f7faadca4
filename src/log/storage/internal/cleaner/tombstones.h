// KnownTombstones says which segments of a log have tombstones, and when compaction may purge them.
// A log without tombstones is thus never compacted for time alone. The knowledge comes from
// tombstone_search.h and from the cleaner. It is in memory only, and outlasts an unload of the log.
// An entry may name a tombstone that is gone, which costs one needless run. Pure; the log's loop.
#pragma once

#include <map>
#include <optional>

#include "base/ids.h"
#include "base/time.h"

namespace moldau::storage::internal {

struct Tombstone {
  base::Offset offset{0};
  // When a run may purge it. It is 0 if the batch has no horizon yet, since a run has to set one.
  base::Timestamp horizon{0};
};

// Of one segment.
struct Tombstones {
  Tombstone first;     // by offset
  Tombstone earliest;  // by horizon
  base::Offset last{0};
};

void add_to(std::optional<Tombstones>& all, const std::optional<Tombstones>& more);
void add_to(std::optional<Tombstones>& all, const Tombstone& one);

class KnownTombstones {
 public:
  // All tombstones below this offset are known.
  [[nodiscard]] base::Offset searched_upto() const { return searched_upto_; }
  // Returns those of the segments that begin in [from, upto).
  [[nodiscard]] std::optional<Tombstones> in(base::Offset from, base::Offset upto) const;

  // The search has read the segment that begins at `segment` up to `upto`.
  void searched(base::Offset segment, base::Offset upto, const std::optional<Tombstones>& found);
  // Compaction has written one segment for [from, upto), and has replaced all earlier ones.
  void compacted(base::Offset from, base::Offset upto, const std::optional<Tombstones>& kept);
  // The records from this offset on have changed.
  void forget_from(base::Offset offset);
  // The segments that begin below this offset are gone.
  void forget_below(base::Offset offset);

 private:
  base::Offset searched_upto_{0};
  std::map<base::Offset, Tombstones> segments_;  // by base offset
};

}  // namespace moldau::storage::internal
