// Many files on the disk with one call: syncfs() writes back all that is dirty in the file system,
// waits for it and empties the disk's cache once, where a sync of each file empties it once a file.
// It is told of no file's failed write, so each file is asked, which costs no trip to the disk; and
// it succeeds on a file system that has stopped writing after an error, so one file is synced as
// usual afterwards. Off the loops. Source: Linux's fs/sync.c, mm/filemap.c.
#pragma once

#include "rt/disk.h"

namespace moldau::io::internal {

// Does the file system of this descriptor keep what is said above? Others, like those in user space
// or over a network, are synced file by file.
[[nodiscard]] bool syncs_as_a_whole(int descriptor);

// Carries out the syncs linked from `first` on, of files for which syncs_as_a_whole() is true.
void sync_together(rt::DiskOperation* first);

}  // namespace moldau::io::internal
