// What a log does about the producers of batches that it has from the store, before it leads: after
// a restore, a fork, a lost disk, or a start on older disks. One loop.
#pragma once

#include "rt/loop.h"
#include "tiering/tiered_log.h"

namespace moldau::tiering {

struct Inheritance {
  bool all_in_store = false;  // the log has nothing behind the manifest's end
  bool just_begun = false;    // from the store, in this look
  bool unnoticed = false;     // the controller took the replica for complete
};

// Aborts the transactions whose markers will never come. Where the coordinators may have gone back,
// it also forgets the producers of transactions, whose epochs will be given out again.
[[nodiscard]] rt::Task<Result<void>> settle_producers(rt::Loop* loop, storage::Log* log,
                                                      const Facts* facts, Inheritance inheritance,
                                                      rt::StopToken token);

}  // namespace moldau::tiering
