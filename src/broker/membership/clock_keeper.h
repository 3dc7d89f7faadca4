// ClockKeeper reports this node's wall clock to the active controller. The controller responds with
// a verdict, the time on which most nodes agree, and ClockKeeper passes that to all loops (see
// rt::Loop::time_bounds()). From its construction until the first verdict, the node expires
// nothing. Every broker and controller has one. It lives on loop 0.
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
    ControllerDriver* controller = nullptr;  // It is null if this node is not a controller.
  };

  ClockKeeper(rt::Loops loops, base::BrokerId self);

  // Reports the clock periodically until `token` is stopped. The objects in `parts` must outlive
  // the task.
  rt::Task<> run(Parts parts, rt::StopToken token);
  // Reports the clock again at once, because there may be a new active controller that has not
  // heard from this node yet.
  void controller_changed();
  // Waits until the active controller has said which time this node must use for timestamps. A
  // controller of Kafka never does, so the wait ends after kClockVerdictPatience.
  rt::Task<> wait_for_stamp_time(rt::StopToken token);

  [[nodiscard]] std::string trouble() const { return standing_.trouble(loop().read_clocks()); }
  // Returns the controllers whose clocks are wrong, according to the active controller's last
  // response (see wire::ClockVerdict).
  [[nodiscard]] const std::vector<base::BrokerId>& wrong_controllers() const {
    return wrong_controllers_;
  }

 private:
  [[nodiscard]] rt::Loop& loop() const { return *loops_.front(); }
  // Sends one clock report to the active controller. Returns false if the report got no response or
  // the time is still undecided, so that an early retry may help.
  rt::Task<bool> ask(Parts parts, rt::StopToken token);
  void publish();

  rt::Loops loops_;
  base::BrokerId self_;
  ClockStanding standing_;
  std::vector<base::BrokerId> wrong_controllers_;
  // The leader epoch of an active controller that does not support clock reports. Such a controller
  // is asked only once, because it may log an error each time.
  std::optional<base::LeaderEpoch> unjudged_epoch_;
  base::Instant hurries_until_;
  bool logged_trouble_ = false;
  rt::Signal pause_{loop()};
  rt::Signal published_{loop()};
};

}  // namespace moldau::broker
