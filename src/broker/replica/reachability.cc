#include "replica/reachability.h"

#include <algorithm>

namespace moldau::replica {
namespace {

// Twice the default of replica.fetch.wait.max.ms, so a healthy cluster sends no probes.
constexpr base::Duration kProbeAfter = std::chrono::seconds(1);
// By then a probed broker has called back.
constexpr base::Duration kContactTimeout = std::chrono::seconds(2);
// After a longer gap between rounds this broker stood still, and requests may wait in its sockets.
constexpr base::Duration kRoundGapMax = std::chrono::milliseconds(1250);

}  // namespace

base::Duration silence_limit(base::Duration session_timeout) {
  return std::max<base::Duration>(session_timeout + std::chrono::seconds(1), 2 * kContactTimeout);
}

bool should_hand_over(const ReachabilityVerdict& verdict, const BrokerSet& followers,
                      const BrokerSet& candidates) {
  return std::ranges::includes(verdict.silent, followers) &&
         std::ranges::any_of(candidates, [&](auto id) { return verdict.successors.contains(id); });
}

void Reachability::track_contact(const ReachabilityRound& round, base::Instant now) {
  if (!last_round_ || now - *last_round_ > kRoundGapMax) followers_.clear();
  last_round_ = now;
  if (now - heard_any_at_ > kContactTimeout) in_contact_since_ = now;
  isrs_without_self_ = std::min(isrs_without_self_, round.isrs_without_self);
  // A broker without followers expects no requests.
  if (round.heard.empty() && !followers_.empty()) return;
  heard_any_at_ = now;
  isrs_without_self_ = round.isrs_without_self;
}

void Reachability::track_followers(const ReachabilityRound& round, base::Instant now) {
  std::erase_if(followers_,
                [&](const auto& entry) { return !round.followers.contains(entry.first); });
  for (const base::BrokerId id : round.followers) {
    Follower& follower = followers_.try_emplace(id, Follower{.quiet_since = now}).first->second;
    const auto found = round.probed.find(id);
    const auto probe_was = [&](ProbeResult result) {
      return found != round.probed.end() && found->second == result;
    };
    if (round.heard.contains(id) || probe_was(ProbeResult::kCannotCallBack)) {
      follower = {.quiet_since = now, .was_heard = true};
    } else if (probe_was(ProbeResult::kWillCallBack)) {
      follower.first_response = follower.first_response.value_or(now);
      follower.last_response = now;
    } else if (probe_was(ProbeResult::kFailed)) {
      follower.first_response.reset();
    }
  }
}

Reachability::Output Reachability::step(const ReachabilityRound& round, base::Instant now) {
  track_contact(round, now);
  track_followers(round, now);
  const base::Duration limit = silence_limit(round.session_timeout);
  // Cut off in both directions, a broker learns from the metadata that the others go on together.
  const bool left_behind =
      now - heard_any_at_ >= limit && round.isrs_without_self > isrs_without_self_;
  Output out;
  for (const auto& [id, follower] : followers_) {
    const base::Duration quiet = now - follower.quiet_since;
    if (follower.was_heard && quiet <= kContactTimeout) out.verdict.connected.insert(id);
    if (quiet >= kProbeAfter) out.probe.insert(id);
    if (quiet < limit) continue;
    out.verdict.silent.insert(id);
    if (now - in_contact_since_ >= limit) out.verdict.leave_isr.insert(id);
    const base::Instant first = follower.first_response.value_or(follower.last_response);
    if (left_behind || follower.last_response - first >= limit) out.verdict.successors.insert(id);
  }
  // Any broker's call back shows that this one can be reached.
  if (now - heard_any_at_ >= kProbeAfter) out.probe = round.brokers;
  return out;
}

}  // namespace moldau::replica
