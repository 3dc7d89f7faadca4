// Objects that may be the last copy of records, and must be neither replaced nor swept.
#pragma once

#include "storage/log.h"
#include "tiering/archive.h"

namespace moldau::tiering {

// For a partition without a manifest: an error if it has an object from this offset on. A leader
// commits a manifest before its first upload, so the manifest is lost, and the objects are no
// orphans.
[[nodiscard]] rt::Task<Result<void>> check_has_no_objects(objects::Store* store, std::string prefix,
                                                          base::Offset from, objects::Limit limit);

// Whether the log has lost records that the store may have.
[[nodiscard]] bool has_lost_part_of(const storage::Log& log, const tier::Manifest& stored);
// Whether the store has the whole of a compacted log, which stays on the disk.
[[nodiscard]] bool is_backup(const storage::Log& log);
// Whether such a log has lost records that its backup may have.
[[nodiscard]] bool is_worse_than_backup(const storage::Log& log, const tier::Manifest& stored);
// Reads the segments that begin below the offset. kAbsent or kRefused: one is missing or damaged.
[[nodiscard]] rt::Task<Result<void>> read_below(const Archive* archive,
                                                const tier::Manifest* stored, base::Offset upto);
// Whether trying again is of no use.
[[nodiscard]] bool is_lasting(const objects::Error& error);

}  // namespace moldau::tiering
