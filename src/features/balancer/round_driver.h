// RoundDriver repeatedly collects the brokers' disk usage, plans reassignments (round.h) and starts
// them. It runs while balancing is on and this node is the active controller in one leader epoch;
// none of its state outlasts that. Lives on loop 0.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "apis/broker_services.h"
#include "balancer/round.h"
#include "rt/task.h"

namespace moldau::balancer {

using MoveCounts = std::map<balance::Reason, std::int64_t>;

class RoundDriver {
 public:
  RoundDriver(broker::BrokerServices& node, MoveCounts& begun, rt::StopToken token);

  // Returns when in_charge() has become false.
  rt::Task<> run();
  [[nodiscard]] bool in_charge() const;
  [[nodiscard]] bool blocked() const { return in_charge() && !status_.obstacles.empty(); }

  void respond_to_heartbeat(base::BrokerId broker, const wire::UnknownTags& request,
                            wire::UnknownTags& response);

 private:
  [[nodiscard]] const metadata::Image& image() const { return node_->controller().image(); }
  [[nodiscard]] bool has_reported(base::BrokerId broker) const;
  [[nodiscard]] bool awaits_reports() const;
  // Waits a moment, and returns in_charge().
  rt::Task<bool> tick();
  rt::Task<> gather_reports();
  // Returns whether the next round should follow at once.
  rt::Task<bool> run_round();
  rt::Task<> take_steps(const metadata::Image* planned, Round* round);
  void note_taken(const Step& step);
  void publish(wire::BalanceStatus status);

  broker::BrokerServices* node_;
  rt::Loop* loop_;
  MoveCounts* begun_;
  rt::StopToken token_;
  base::LeaderEpoch epoch_;
  Downtimes downtimes_;
  Peaks peaks_;
  std::optional<UsageRequest> request_;
  Reports reports_;
  RunningMoves running_;
  wire::BalanceStatus status_;  // its state is kOff until the first round has ended
};

}  // namespace moldau::balancer
