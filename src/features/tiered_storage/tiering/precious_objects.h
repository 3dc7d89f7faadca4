// Checks for objects that may be the last copy of records, and so must be neither replaced nor
// deleted as orphans.
#pragma once

#include "storage/log.h"
#include "tiering/archive.h"

namespace moldau::tiering {

// For a partition without a manifest: fails if it has an object that starts at or above `from`. A
// leader commits a manifest before its first upload, so such an object means that the manifest is
// lost, and not that an upload has failed.
[[nodiscard]] rt::Task<Result<void>> check_has_no_objects(objects::Store* store, std::string prefix,
                                                          base::Offset from, objects::Limit limit);

// Returns whether the log has lost records that the store may have.
[[nodiscard]] bool has_lost_part_of(const storage::Log& log, const tier::Manifest& stored);
// Returns whether the log is compacted and entirely on the local disk, so that its objects in the
// store serve only as a backup.
[[nodiscard]] bool is_backup(const storage::Log& log);
// Returns whether is_backup() holds and the log has lost records that the store may still have.
[[nodiscard]] bool is_worse_than_backup(const storage::Log& log, const tier::Manifest& stored);
// Downloads and verifies the segments that begin below `upto`. The error kAbsent or kRefused means
// that one is missing or damaged.
[[nodiscard]] rt::Task<Result<void>> read_below(const Archive* archive,
                                                const tier::Manifest* stored, base::Offset upto);
// Returns whether the error is one that a retry will not cure: kAbsent or kRefused.
[[nodiscard]] bool is_lasting(const objects::Error& error);

}  // namespace moldau::tiering
