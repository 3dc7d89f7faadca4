// The state that a log has because its topic uses tiered storage, and the file moldau.tier (the
// tier note) that stores it. See tier_access.h.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "rt/sync.h"
#include "rt/task.h"
#include "storage/internal/log/log_state.h"
#include "storage/tier_access.h"

namespace moldau::storage::internal {

inline constexpr std::string_view kTierNoteName = "moldau.tier";
// As TierNote::start, this value means that the log start offset is the local log start offset.
inline constexpr base::Offset kNoRemoteStart{INT64_MAX};

struct TierNote {
  // The log start offset, including records in the object store. It counts only if it is below the
  // local log start offset.
  base::Offset start = kNoRemoteStart;
  Standing standing = Standing::kKnown;
  bool relies_on_store = false;

  friend bool operator==(const TierNote&, const TierNote&) = default;
};

[[nodiscard]] std::string tier_note_text(const TierNote& note);
[[nodiscard]] std::optional<TierNote> parse_tier_note(std::string_view text);

// A log's tiering state in memory. It is carried over when the log moves to another directory.
struct TierState {
  explicit TierState(rt::Loop& loop) : note_mutex(loop) {}

  TierNote note;
  TierBasis basis;
  bool saved = false;
  bool lent = false;  // TierAccess has loaded the log
  bool holds_compaction = false;
  std::shared_ptr<RemotePart> remote;
  rt::Mutex note_mutex;
};

TierState& tier_of(LogState& log);
// Returns the log start offset, including records that only the object store has.
[[nodiscard]] inline base::Offset first_offset(const LogState& log) {
  return log.tier == nullptr ? log.log_start : std::min(log.tier->note.start, log.log_start);
}
[[nodiscard]] inline bool has_remote_part(const LogState& log) {
  return first_offset(log) < log.log_start;
}
// Reports whether retention must leave the deletion of local segments to tiered storage.
[[nodiscard]] inline bool is_offloaded(const LogState& log) {
  const LogOptions& options = *log.options;
  return options.tiered &&
         (has_remote_part(log) || (!options.cleanup_compact && !options.tier_copy_disabled));
}

// Reads the tier note, before the log is loaded. Without a readable note the log start is taken to
// be 0, because too low a start only delays readers, while too high a start makes them skip
// records.
[[nodiscard]] rt::Task<Result<void>> read_tier_note(LogState* log);

// The argument of change_tier_note(), which changes the note durably and then in memory. A field
// that is not set leaves the note's value as it is.
struct NoteChange {
  std::optional<base::Offset> start;
  std::optional<base::Offset> start_at_least;
  std::optional<Standing> standing;
  bool relies_on_store = false;
  std::optional<TierBasis> basis;
};
[[nodiscard]] rt::Task<Result<void>> change_tier_note(LogState* log, NoteChange change);

}  // namespace moldau::storage::internal
