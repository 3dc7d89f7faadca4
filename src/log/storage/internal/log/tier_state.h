// What a log has because its topic is tiered, and the note that keeps it: see tier_access.h.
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
// The log start is the local start.
inline constexpr base::Offset kNoRemoteStart{INT64_MAX};

struct TierNote {
  base::Offset start = kNoRemoteStart;  // counts only below the local start
  Standing standing = Standing::kKnown;
  bool relies_on_store = false;

  friend bool operator==(const TierNote&, const TierNote&) = default;
};

[[nodiscard]] std::string tier_note_text(const TierNote& note);
[[nodiscard]] std::optional<TierNote> parse_tier_note(std::string_view text);

// It goes along when the log moves to another directory.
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
// The true log start.
[[nodiscard]] inline base::Offset first_offset(const LogState& log) {
  return log.tier == nullptr ? log.log_start : std::min(log.tier->note.start, log.log_start);
}
[[nodiscard]] inline bool has_remote_part(const LogState& log) {
  return first_offset(log) < log.log_start;
}
// Whether retention has to leave the segments to tiering.
[[nodiscard]] inline bool is_offloaded(const LogState& log) {
  const LogOptions& options = *log.options;
  return options.tiered &&
         (has_remote_part(log) || (!options.cleanup_compact && !options.tier_copy_disabled));
}

// Before the log is loaded. Without a readable note the log start is taken to be 0, because too
// low a start delays readers and too high a start makes them skip.
[[nodiscard]] rt::Task<Result<void>> read_tier_note(LogState* log);

// Changes the note durably, and then in memory. What is not given stays.
struct NoteChange {
  std::optional<base::Offset> start;
  std::optional<base::Offset> start_at_least;
  std::optional<Standing> standing;
  bool relies_on_store = false;
  std::optional<TierBasis> basis;
};
[[nodiscard]] rt::Task<Result<void>> change_tier_note(LogState* log, NoteChange change);

}  // namespace moldau::storage::internal
