// Takes damage out of a segment file. What is damaged is kept first, in a file of its own beside
// the segment; then a placeholder (record/placeholder.h) takes its place, so that the segment is
// whole again and everything else stays where it was. Can be repeated, wherever it ended: at the
// worst the same bytes are kept twice. Nobody else writes to that part of the file. Any loop.
#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "rt/disk.h"
#include "rt/task.h"
#include "storage/error.h"
#include "storage/internal/recovery/damage.h"

namespace moldau::storage::internal {

// "<offset>.damaged", or "<offset>.2.damaged" and so on when there is such a file already.
[[nodiscard]] rt::Task<Result<std::string>> free_damaged_path(rt::Disk& disk, std::string directory,
                                                              base::Offset offset);

struct FilePart {
  std::uint64_t from = 0;
  std::uint64_t upto = 0;
};
// Copies it to `unfinished`, syncs that, and renames it to `path`.
[[nodiscard]] rt::Task<Result<void>> copy_file_part(rt::Disk* disk, rt::FileRef file, FilePart part,
                                                    std::string unfinished, std::string path);
// Copies a part of a file to such a path, durably. Yields the path.
[[nodiscard]] rt::Task<Result<std::string>> keep_damaged(rt::Disk& disk, rt::FileRef file,
                                                         std::string directory, FilePart part,
                                                         base::Offset offset);

// Yields where the bytes are kept: nowhere when the range has none. The segment's file is to be
// synced afterwards.
[[nodiscard]] rt::Task<Result<std::string>> quarantine(rt::Disk& disk, rt::FileRef file,
                                                       std::string directory, DamagedRange range);

}  // namespace moldau::storage::internal
