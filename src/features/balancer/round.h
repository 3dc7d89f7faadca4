// One round of balancing: turns the metadata, the brokers' reports and the downtimes into the
// planner's input, and its plan into steps. Pure; any thread.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "balance/plan.h"
#include "balancer/downtimes.h"
#include "balancer/usage.h"
#include "config/layers.h"
#include "metadata/image.h"
#include "wire/balance_status.h"

namespace moldau::balancer {

using Reports = std::map<base::BrokerId, std::shared_ptr<const Usage>>;
// The replicas of each partition that is being reassigned.
using RunningMoves = std::map<base::TopicIdPartition, metadata::Replicas>;

struct Facts {
  metadata::Image image;
  config::Layers layers;  // the controller's file, and what the image stores for all brokers
  Reports reports;        // the last usage report of each broker
  // The brokers that have reported since their last reassignment ended.
  std::set<base::BrokerId> current;
  Downtimes downtimes;  // must have observed all of `image`
  base::Instant now;
};

struct Step {
  base::TopicPartition id;
  // The new replicas; nullopt cancels the running reassignment.
  std::optional<balance::BrokerIds> replicas;
  balance::Reason reason = balance::Reason::kDead;
  std::string text;  // "move orders-0 from 1,2 to 1,3"
};

struct Round {
  std::vector<Step> steps;
  RunningMoves running;  // the reassignments under way, not counting `steps`
  // The state field is not set, since it depends on whether the steps succeed.
  wire::BalanceStatus status;
};

[[nodiscard]] bool reports_usage(const metadata::BrokerRegistration& broker);
[[nodiscard]] balance::Placement placement_of(const Facts& facts);
[[nodiscard]] Round plan_round(const Facts& facts);

// Whether something that the step was planned on has changed.
[[nodiscard]] bool is_stale(const Step& step, const metadata::Image& planned,
                            const metadata::Image& now);

[[nodiscard]] RunningMoves running_moves(const metadata::Image& image);
// Returns the brokers involved in those of `moves` that have ended or have got other replicas in
// `image`.
[[nodiscard]] std::set<base::BrokerId> brokers_of_ended(const RunningMoves& moves,
                                                        const metadata::Image& image);

}  // namespace moldau::balancer
