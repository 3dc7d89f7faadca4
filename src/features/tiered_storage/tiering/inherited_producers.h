// Cleans up the producer state that a log has taken from the object store, before its replica
// leads. That is needed after a restore, in a fork (a new topic made from another's records), after
// the loss of a disk, and after a start on an older copy of the disks. One loop.
#pragma once

#include "rt/loop.h"
#include "tiering/tiered_log.h"

namespace moldau::tiering {

struct Inheritance {
  // True if the log has no record beyond the manifest's end.
  bool all_in_store = false;
  // True if the log was rebuilt from the store just now, in the check that precedes this
  // leadership.
  bool just_begun = false;
  // True if the controller elected the replica cleanly, believing that it has all committed
  // records.
  bool unnoticed = false;
};

// Aborts the open transactions whose markers will never come. Where the transaction coordinators
// may have been rolled back, it also forgets the transactional producers, whose epochs will be
// given out again.
[[nodiscard]] rt::Task<Result<void>> settle_producers(rt::Loop* loop, storage::Log* log,
                                                      const Facts* facts, Inheritance inheritance,
                                                      rt::StopToken token);

}  // namespace moldau::tiering
