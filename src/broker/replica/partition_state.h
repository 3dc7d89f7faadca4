// The state of a partition on its broker: its phase, from opening to stopped, and what keeps it
// from taking a role. These are two values because a truncation or a withdrawal (the replica
// reports itself as offline, to be repaired) may begin while the log is still loading, and ends in
// its own time after a stop. Pure.
#pragma once

#include <cstdint>
#include <optional>

namespace moldau::replica {

class PartitionState {
 public:
  enum class Phase : std::uint8_t {
    kOpening,     // it has no log yet; requests wait
    kLoading,     // the log is open and is checked for losses; requests wait
    kOpenFailed,  // requests get a storage error; a later attempt may open the log
    kServing,
    kStopped,  // it is being removed, or the broker stops
    kFailed,   // stopped, and requests get a storage error
  };
  // What keeps the replica from becoming a leader or a follower.
  enum class Hold : std::uint8_t {
    kNone,
    kTruncating,
    kWithdrawn,  // the controller is told that the replica is offline
    kTruncatingWithdrawn,
  };
  enum class Event : std::uint8_t {
    kLogOpened,
    kOpenFailed,
    kLoaded,
    kLogFailed,
    kStop,
    kTruncate,
    kTruncated,
    kWithdraw,
    kRepaired,
  };

  PartitionState() = default;

  // Returns the state after the event, or nothing if the event cannot happen in this state.
  [[nodiscard]] std::optional<PartitionState> after(Event event) const;
  // Changes to the state after the event, and asserts that the event can happen.
  void step(Event event);

  [[nodiscard]] Phase phase() const { return phase_; }
  [[nodiscard]] Hold hold() const { return hold_; }
  [[nodiscard]] bool opening() const {
    return phase_ == Phase::kOpening || phase_ == Phase::kLoading;
  }
  // Reports whether the log is open, and the partition has neither stopped nor failed.
  [[nodiscard]] bool live() const { return phase_ == Phase::kLoading || phase_ == Phase::kServing; }
  [[nodiscard]] bool failed() const {
    return phase_ == Phase::kOpenFailed || phase_ == Phase::kFailed;
  }
  [[nodiscard]] bool stopped() const {
    return phase_ == Phase::kStopped || phase_ == Phase::kFailed;
  }
  [[nodiscard]] bool held() const { return hold_ != Hold::kNone; }
  [[nodiscard]] bool truncating() const {
    return hold_ == Hold::kTruncating || hold_ == Hold::kTruncatingWithdrawn;
  }
  [[nodiscard]] bool withdrawn() const {
    return hold_ == Hold::kWithdrawn || hold_ == Hold::kTruncatingWithdrawn;
  }

 private:
  PartitionState(Phase phase, Hold hold) : phase_(phase), hold_(hold) {}
  [[nodiscard]] PartitionState with(Phase phase) const { return {phase, hold_}; }
  [[nodiscard]] PartitionState with(Hold hold) const { return {phase_, hold}; }

  Phase phase_ = Phase::kOpening;
  Hold hold_ = Hold::kNone;
};

}  // namespace moldau::replica
