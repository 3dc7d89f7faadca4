// LogStatus says which operation, if any, has exclusive use of a log. It is the one state that
// decides whether the log takes appends and whether its existing records may change. next_status()
// has all transitions. Work that runs beside appends (compaction, repair of damage, moving the log
// start) is no part of it, and neither is a failure, which can come in any state. Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>

namespace moldau::storage::internal {

enum class LogStatus : std::uint8_t {
  kOpen,
  kTruncating,         // appends are refused
  kLeaving,            // a move is about to replace the log; existing records must not change
  kLeft,               // the move has ended: the log has other files, and another LogState
  kCopy,               // a move's copy, about to replace the kLeaving log; nobody else uses it
  kClosing,            // appends are refused: the log is about to be closed or removed
  kClosingTruncating,  // like kClosing, but the close waits for a truncation
};

enum class LogEvent : std::uint8_t {
  kTruncationBegins,
  kTruncationEnds,
  kMoveFinishes,  // only the last bytes are left to copy
  kMoveLetsGo,    // the move releases the log, with or without kMoveFinishes before
  kLoadedAsCopy,
  kExchanged,  // the log and its copy change places
  kCloseBegins,
};

// Returns the status after the event, or nothing if the event cannot occur in the status `now`.
[[nodiscard]] constexpr std::optional<LogStatus> next_status(LogStatus now, LogEvent event) {
  using enum LogStatus;
  switch (event) {
    case LogEvent::kTruncationBegins:
      if (now == kOpen) return kTruncating;
      if (now == kClosing) return kClosingTruncating;
      break;
    case LogEvent::kTruncationEnds:
      if (now == kTruncating) return kOpen;
      if (now == kClosingTruncating) return kClosing;
      break;
    case LogEvent::kMoveFinishes:
      if (now == kOpen) return kLeaving;
      break;
    case LogEvent::kMoveLetsGo:
      return now == kLeaving ? kOpen : now;
    case LogEvent::kLoadedAsCopy:
      if (now == kOpen) return kCopy;
      break;
    case LogEvent::kExchanged:
      if (now == kLeaving) return kLeft;
      if (now == kCopy) return kOpen;
      break;
    case LogEvent::kCloseBegins:
      // Whoever closes a log has ended its move.
      if (now == kLeaving || now == kCopy) break;
      if (now == kOpen) return kClosing;
      return now == kTruncating ? kClosingTruncating : now;
  }
  return std::nullopt;
}

}  // namespace moldau::storage::internal
