// Computes one round of automatic replica balancing. It turns the metadata, the brokers' disk usage
// reports and their downtimes into the planner's input, and the plan into reassignments (Step).
// Pure; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "balance/plan.h"
#include "balancer/downtimes.h"
#include "balancer/peaks.h"
#include "balancer/usage.h"
#include "config/layers.h"
#include "metadata/image.h"
#include "wire/balance_status.h"

namespace moldau::balancer {

// What the active controller does by itself.
enum class Mode : std::uint8_t {
  kOff,      // moldau.balance.enable=false
  kRepair,   // That key is unset: it rebuilds dead replicas, and lets internal topics grow.
  kBalance,  // It pursues all goals.
};
[[nodiscard]] Mode mode_of(const config::Layers& layers);
// Returns how full a move may make a disk, in percent.
[[nodiscard]] int disk_limit(const config::Layers& layers);

// The replicas of each partition that is being reassigned.
using RunningMoves = std::map<base::TopicIdPartition, metadata::Replicas>;

struct Facts {
  metadata::Image image;
  // The settings from the controller's configuration file, and the cluster-wide broker settings
  // that `image` stores.
  config::Layers layers;
  Reports reports;  // the last usage report of each broker
  // The brokers that have reported since their last reassignment ended.
  std::set<base::BrokerId> current;
  Downtimes downtimes;
  Peaks peaks;
  base::Instant now;

  // Brings `downtimes` and `peaks` up to date with `image` and `reports`, which must precede a
  // plan.
  void observe();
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
  // The new min.insync.replicas of internal topics that are about to grow to three replicas. They
  // have no steps before they store it, so a change of controller cannot leave it too low.
  std::map<base::TopicName, std::int32_t> min_isrs;
  RunningMoves running;  // the reassignments under way, not counting `steps`
  // The balancer's status after this round. Its `state` field is not set, since that depends on
  // whether `steps` succeed.
  wire::BalanceStatus status;
};

[[nodiscard]] bool reports_usage(const metadata::BrokerRegistration& broker);
[[nodiscard]] balance::Placement placement_of(const Facts& facts);
[[nodiscard]] Round plan_round(const Facts& facts);
// Returns whether a replica is dead, or an internal topic could grow or is growing. It needs no
// reports. It is false beside Apache Kafka, where nothing moves by default.
[[nodiscard]] bool needs_repair(const Facts& facts);

// Returns whether metadata on which `step` depends has changed between `planned`, the image from
// which it was planned, and `now`.
[[nodiscard]] bool is_stale(const Step& step, const metadata::Image& planned,
                            const metadata::Image& now);

[[nodiscard]] RunningMoves running_moves(const metadata::Image& image);
// Returns the brokers that are involved in those reassignments of `moves` which, according to
// `image`, have ended or now have other replicas.
[[nodiscard]] std::set<base::BrokerId> brokers_of_ended(const RunningMoves& moves,
                                                        const metadata::Image& image);

}  // namespace moldau::balancer
