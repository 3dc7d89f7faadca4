// Reachability decides, for one broker, which of its followers cannot reach it and whose fault that
// is. A follower that sends no fetch may only be slow, throttled or in a long poll, so the broker
// probes it: it asks for a call back. Silence alone changes nothing, because it looks the same when
// the whole network is down. A follower leaves the ISR only while other brokers get through, and a
// leader hands over only to a broker that is known to work.
//
// Transactions need a path between each coordinator and each leader. So when two working brokers
// lose each other, the one with the higher id yields: it hands all its partitions over until the
// link is back. Pure; one owner.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "base/ids.h"
#include "base/time.h"

namespace moldau::replica {

using BrokerSet = std::set<base::BrokerId>;

// How often Reachability::step() is due.
inline constexpr base::Duration kReachabilityPeriod = std::chrono::milliseconds(250);

// Returns how long a follower may be silent. A dead broker is fenced first, which costs fewer
// requests.
[[nodiscard]] base::Duration silence_limit(base::Duration session_timeout);

enum class ProbeResult : std::uint8_t {
  kFailed,
  kWillCallBack,
  kCannotCallBack,  // Apache Kafka or Moldau 0.1: only replica.lag.time.max.ms can judge it
};

// The input of one Reachability::step().
struct ReachabilityRound {
  base::Duration session_timeout{0};
  BrokerSet brokers;  // The other active brokers.
  // The brokers with a replica of a partition that this one leads or has handed over.
  BrokerSet followers;
  // How many partitions have an ISR of several brokers that lacks this broker's online replica.
  std::size_t isrs_without_self = 0;
  // `isrs_without_self` for each leader that this broker would yield to: those with a lower id.
  std::map<base::BrokerId, std::size_t> dropped_by;
  // The brokers whose fetches have arrived, and the probes that have ended, since the last round.
  BrokerSet heard;
  std::map<base::BrokerId, ProbeResult> probed;
};

// The followers, by how well they reach this broker. A follower may be in several sets.
struct ReachabilityVerdict {
  BrokerSet connected;   // have reached this broker a moment ago
  BrokerSet silent;      // have not reached it for the silence limit
  BrokerSet leave_isr;   // silent, while other brokers got through
  BrokerSet successors;  // silent, and known to work
  BrokerSet cut;         // in `leave_isr`, and do not respond to probes either
  BrokerSet yields_to;   // in `cut`, and have gone on with other brokers

  friend bool operator==(const ReachabilityVerdict&, const ReachabilityVerdict&) = default;
};

// Reports whether this leader gives up one partition because none of its followers can reach it.
// `followers` are the other replicas on active brokers. `candidates` are those that the controller
// could elect cleanly in place of this leader.
[[nodiscard]] bool should_hand_over(const ReachabilityVerdict& verdict, const BrokerSet& followers,
                                    const BrokerSet& candidates);

// Reports whether this leader gives up one partition because it yields to a broker that it has
// lost. `in_sync` are the other members of the ISR; `candidates` are as for should_hand_over().
[[nodiscard]] bool should_yield(const ReachabilityVerdict& verdict, const BrokerSet& in_sync,
                                const BrokerSet& candidates);

class Reachability {
 public:
  struct Output {
    ReachabilityVerdict verdict;
    BrokerSet probe;
  };

  [[nodiscard]] Output step(const ReachabilityRound& round, base::Instant now);

 private:
  struct Follower {
    base::Instant quiet_since;
    // `quiet_since` is the time of a contact, and not the start of tracking.
    bool was_heard = false;
    // The times of the first and last response in an unbroken series of probes whose call back has
    // not come.
    std::optional<base::Instant> first_response;
    base::Instant last_response;
    // The follower's lowest count in `dropped_by` since it was last heard.
    std::size_t dropped = 0;
  };

  void track_contact(const ReachabilityRound& round, base::Instant now);
  void track_followers(const ReachabilityRound& round, base::Instant now);

  std::map<base::BrokerId, Follower> followers_;
  // This set outlasts a pause of this broker, so that leaderships do not flap.
  BrokerSet yields_to_;
  std::optional<base::Instant> last_round_;
  base::Instant heard_any_at_;
  base::Instant in_contact_since_;
  std::size_t isrs_without_self_ = 0;  // the lowest count since heard_any_at_
};

}  // namespace moldau::replica
