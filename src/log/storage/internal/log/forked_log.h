// What a log must do because of forks, the topics that share segments with their source (fork.h):
// copy a shared segment before it changes, turn a staged directory into a partition's, and forget
// the source's producers. Use on the log's loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "record/batch.h"
#include "rt/disk.h"
#include "rt/task.h"
#include "storage/data_directory.h"
#include "storage/error.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_state.h"

namespace moldau::storage::internal {

// The files of a closed segment that a fork links to.
inline constexpr std::string_view kSharedSuffixes[] = {kLogSuffix, kOffsetIndexSuffix,
                                                       kTimeIndexSuffix};

// This file stays in a fork's directory until the checkpoint files list the partition. It holds a
// ForkNote: the offsets that the checkpoints will have.
inline constexpr std::string_view kForkNoteName = "moldau.fork";
struct ForkNote {
  base::Offset start{0};
  base::Offset end{0};
  std::optional<base::Offset> cleaned_upto;  // unset if the log has no gaps from compaction
};
[[nodiscard]] std::string fork_note_text(const ForkNote& note);
// Reads moldau.fork in the log's directory, and adds its offsets to `found`, which has what the
// checkpoints said.
[[nodiscard]] rt::Task<Result<void>> read_fork_note(LogState* log, FoundPartition* found);
// Writes the checkpoints, and then removes moldau.fork.
[[nodiscard]] rt::Task<Result<void>> settle_fork_note(LogState* log);

// Renames the staged directory to the log's directory. Fails with kInconsistentTopicId if other
// files have that name.
[[nodiscard]] rt::Task<Result<void>> adopt_staged_fork(LogState* log);

// Replaces the segment's files by copies, durably, if another log has a hard link to them.
[[nodiscard]] rt::Task<Result<void>> make_private(rt::Disk* disk, std::string directory,
                                                  base::Offset base);
// Does the same for a segment of an open log. It costs nothing if the segment was never shared.
[[nodiscard]] rt::Task<Result<void>> make_private(LogState* log, SegmentRef segment);

// Call this before `next` updates the producer state. At its first own batch a fork forgets its
// source's producers, while a restored topic inherits them.
void forget_inherited_producers(LogState& log, const record::BatchHeader& next);

}  // namespace moldau::storage::internal
