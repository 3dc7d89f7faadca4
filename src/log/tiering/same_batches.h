// Leader epochs do not always tell two histories apart: a cluster that goes back to older metadata
// gives out the same epochs again. These calls compare the batches themselves. The log's loop.
#pragma once

#include "storage/log.h"
#include "tiering/archive.h"

namespace moldau::tiering {

struct Copies {
  storage::Log* log = nullptr;
  const Archive* archive = nullptr;
  const tier::Manifest* manifest = nullptr;
};

// Whether the disk and the store have different batches at the offset. False when one of them has
// none, or when compaction, damage or a fork may be the cause.
[[nodiscard]] rt::Task<Result<bool>> differs_at(Copies copies, base::Offset offset);
// Where they begin to differ; `upto` unless they differ just below it. An object that is missing or
// damaged shows no difference.
[[nodiscard]] rt::Task<Result<base::Offset>> same_upto(Copies copies, base::Offset upto);

}  // namespace moldau::tiering
