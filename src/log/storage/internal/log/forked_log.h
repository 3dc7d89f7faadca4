// What a log needs because of forks: segments that another log shares are copied before they
// change; a staged directory becomes a partition's; the source's producers are forgotten. The
// log's loop.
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

// In a fork's directory until the checkpoints name it; it says what they will say.
inline constexpr std::string_view kForkNoteName = "moldau.fork";
struct ForkNote {
  base::Offset start{0};
  base::Offset end{0};
  std::optional<base::Offset> cleaned_upto;  // nothing: the log has no gaps
};
[[nodiscard]] std::string fork_note_text(const ForkNote& note);
// Adds the note in the log's directory to what the checkpoints said.
[[nodiscard]] rt::Task<Result<void>> read_fork_note(LogState* log, FoundPartition* found);
// Writes the checkpoints, and removes the note.
[[nodiscard]] rt::Task<Result<void>> settle_fork_note(LogState* log);

// Renames the staged directory to the log's; kInconsistentTopicId when other files have that name.
[[nodiscard]] rt::Task<Result<void>> adopt_staged_fork(LogState* log);

// Gives the segment files of its own, durably, if others have a link to them.
[[nodiscard]] rt::Task<Result<void>> make_private(rt::Disk* disk, std::string directory,
                                                  base::Offset base);
// The same, and free for a segment that was never shared.
[[nodiscard]] rt::Task<Result<void>> make_private(LogState* log, SegmentRef segment);

// Before the batch counts for the producers. With its first own batch a fork forgets them, and a
// restored topic inherits them.
void forget_inherited_producers(LogState& log, const record::BatchHeader& next);

}  // namespace moldau::storage::internal
