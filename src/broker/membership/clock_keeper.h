// ClockKeeper reports this node's wall clock to the active controller, and gives all loops the time
// of the verdict: see rt::Loop::time_bounds(). From its construction until the first
// verdict the node expires nothing. Brokers and controllers have one. Lives on loop 0.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "controller_server/controller_driver.h"
#include "membership/clock_standing.h"
#include "peers/controller_channel.h"
#include "quorum/raft_driver.h"
#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::broker {

class ClockKeeper {
 public:
  struct Parts {
    const RaftDriver* raft = nullptr;
    ControllerChannel* channel = nullptr;
    ControllerDriver* controller = nullptr;  // null without that role
  };

  ClockKeeper(rt::Loops loops, base::BrokerId self);

  // Until the token stops. The parts outlive it.
  rt::Task<> run(Parts parts, rt::StopToken token);
  // There may be a new active controller, which has not heard of this node yet.
  void controller_changed();
  // Until a verdict has told what to stamp by. An older controller may never, so the wait ends
  // after kClockVerdictPatience.
  rt::Task<> wait_for_stamp_time(rt::StopToken token);

  [[nodiscard]] std::string trouble() const { return standing_.trouble(loop().read_clocks()); }
  // See wire::ClockVerdict.
  [[nodiscard]] const std::vector<base::BrokerId>& wrong_controllers() const {
    return wrong_controllers_;
  }

 private:
  [[nodiscard]] rt::Loop& loop() const { return *loops_.front(); }
  // False when no verdict has settled the time.
  rt::Task<bool> ask(Parts parts, rt::StopToken token);
  void publish();

  rt::Loops loops_;
  base::BrokerId self_;
  ClockStanding standing_;
  std::vector<base::BrokerId> wrong_controllers_;
  // That of a controller that does not judge clocks. It is asked only once, because it may log a
  // refusal each time.
  std::optional<base::LeaderEpoch> unjudged_epoch_;
  base::Instant hurries_until_;
  bool logged_trouble_ = false;
  rt::Signal pause_{loop()};
  rt::Signal published_{loop()};
};

}  // namespace moldau::broker
