// RoundDriver repeatedly collects the brokers' disk usage, plans reassignments (round.h) and starts
// them. It runs in one Mode, while this node is the active controller in one leader epoch; none of
// its state outlasts that. In Mode::kRepair it asks the brokers nothing until a repair is needed.
// Lives on loop 0.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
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
  [[nodiscard]] std::set<base::BrokerId> open_brokers() const;
  // Moves `peaks_` into the result.
  [[nodiscard]] Facts take_facts();
  // Sets `idle_`, and forgets the last round if there is nothing to repair.
  rt::Task<> look_for_repairs();
  rt::Task<> gather_reports();
  // Returns whether the next round should follow at once.
  rt::Task<bool> run_round();
  // Returns whether a topic has stored a new min.insync.replicas.
  rt::Task<bool> raise_min_isrs(const metadata::Image* planned, const Round* round);
  rt::Task<> take_steps(const metadata::Image* planned, Round* round);
  void note_taken(const Step& step);
  void publish(wire::BalanceStatus status);

  broker::BrokerServices* node_;
  rt::Loop* loop_;
  MoveCounts* begun_;
  rt::StopToken token_;
  base::LeaderEpoch epoch_;
  Mode mode_;
  bool idle_;  // only in Mode::kRepair
  Downtimes downtimes_;
  Peaks peaks_;
  std::optional<UsageRequest> request_;
  Reports reports_;
  RunningMoves running_;
  // Its state is kOff until the first round has ended, and always in Mode::kRepair.
  wire::BalanceStatus status_;
};

}  // namespace moldau::balancer
