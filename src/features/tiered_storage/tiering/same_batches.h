// Leader epochs do not always tell two histories apart: a cluster that goes back to older metadata
// gives out the same epochs again. These calls compare the batches themselves. Compaction leaves
// each copy with other ones, so only a record that both still have is a witness. The log's loop.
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

// Whether the last witness below the offset differs. Batches from before a fork count as equal.
// An object that is missing or damaged has no witness.
[[nodiscard]] rt::Task<Result<bool>> differs_below(Copies copies, base::Offset upto);
// `upto`, or if they differ below it, the end of the last witness that is equal.
[[nodiscard]] rt::Task<Result<base::Offset>> same_upto(Copies copies, base::Offset upto);
// As same_upto(), for a log that is to replace the store's records. If the cluster has gone
// back, it also doubts those behind the last witness that the log's compaction may hide.
[[nodiscard]] rt::Task<Result<base::Offset>> replaceable_upto(Copies copies, base::Offset upto,
                                                              bool gone_back);

// A log that a release before 0.9.0 has begun from the store does not know how far compaction got
// before that, and goes by whether the manifest's topic was compacted at all.
[[nodiscard]] bool may_be_compacted_beyond(const storage::Log& log, const tier::Manifest& stored,
                                           base::Offset offset);

}  // namespace moldau::tiering
