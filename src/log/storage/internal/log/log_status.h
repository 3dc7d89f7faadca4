// Who has a log to himself, if anybody: the one state that decides whether it takes appends and
// whether its past may change, and all its transitions. Work that shares the log with appends
// (compaction, mending, moving the log start) is no part of it, and neither is a failure, which can
// come in any state. Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>

namespace moldau::storage::internal {

enum class LogStatus : std::uint8_t {
  kOpen,
  kTruncating,         // appends are refused
  kLeaving,            // about to be given up for a copy: nobody changes its past
  kLeft,               // the log has other files now, and another LogState
  kCopy,               // about to take the place of a log that is leaving: nobody else uses it
  kClosing,            // appends are refused: it is about to be closed or removed
  kClosingTruncating,  // and that waits for a truncation
};

enum class LogEvent : std::uint8_t {
  kTruncationBegins,
  kTruncationEnds,
  kMoveFinishes,  // only the last bytes are left to copy
  kMoveLetsGo,    // whether it got that far or not
  kLoadedAsCopy,
  kExchanged,  // the log and its copy change places
  kCloseBegins,
};

// Nothing when the event cannot come in that state.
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
