// Finds where a local log and its objects in the store diverge, by comparing the batches
// themselves. Leader epochs do not always show it: a cluster that is rolled back to older metadata
// uses the same epochs again. Compaction leaves each side with different records, so only a record
// that both still have can be compared. Runs on the log's loop.
#pragma once

#include "storage/log.h"
#include "tiering/archive.h"

namespace moldau::tiering {

struct Copies {
  rt::Loop* loop = nullptr;
  storage::Log* log = nullptr;
  const Archive* archive = nullptr;
  const tier::Manifest* manifest = nullptr;
};

// Returns whether the last record below `upto` that both the log and the store have differs between
// them. In a fork, the batches that came from its source topic count as equal. A missing or damaged
// object has no record to compare.
[[nodiscard]] rt::Task<Result<bool>> differs_below(Copies copies, base::Offset upto);
// Returns `upto` if the log and the store agree below it. Otherwise it returns the end of the last
// record that both have and that is equal.
[[nodiscard]] rt::Task<Result<base::Offset>> same_upto(Copies copies, base::Offset upto);
// Works like same_upto(), for a log that is to replace the store's records. It is stricter if the
// cluster was rolled back (`gone_back`): if the log is compacted beyond the last equal record, then
// compaction may have hidden a difference, so the stored records after that one count as diverged.
[[nodiscard]] rt::Task<Result<base::Offset>> replaceable_upto(Copies copies, base::Offset upto,
                                                              bool gone_back);

// Returns whether the log may have been compacted beyond the offset. If a release before 0.9.0
// rebuilt the log from the store, the log does not know how far compaction had got until then. The
// result then depends on whether the manifest's topic was compacted at all.
[[nodiscard]] bool may_be_compacted_beyond(const storage::Log& log, const tier::Manifest& stored,
                                           base::Offset offset);

}  // namespace moldau::tiering
