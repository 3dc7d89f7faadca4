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

std::size_t times_dropped_by(const ReachabilityRound& round, base::BrokerId leader) {
  const auto found = round.dropped_by.find(leader);
  return found == round.dropped_by.end() ? 0 : found->second;
}

}  // namespace

base::Duration silence_limit(base::Duration session_timeout) {
  return std::max<base::Duration>(session_timeout + std::chrono::seconds(1), 2 * kContactTimeout);
}

bool should_hand_over(const ReachabilityVerdict& verdict, const BrokerSet& followers,
                      const BrokerSet& candidates) {
  return std::ranges::includes(verdict.silent, followers) &&
         std::ranges::any_of(candidates, [&](auto id) { return verdict.successors.contains(id); });
}

bool should_yield(const ReachabilityVerdict& verdict, const BrokerSet& in_sync,
                  const BrokerSet& candidates) {
  // The controller may elect any member, so the silent ones leave the ISR first.
  return !verdict.yields_to.empty() && std::ranges::includes(verdict.connected, in_sync) &&
         std::ranges::any_of(candidates, [&](auto id) { return in_sync.contains(id); });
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
  std::erase_if(yields_to_, [&](auto id) { return !round.followers.contains(id); });
  for (const base::BrokerId id : round.followers) {
    Follower& follower = followers_.try_emplace(id, Follower{.quiet_since = now}).first->second;
    const auto found = round.probed.find(id);
    const auto probe_was = [&](ProbeResult result) {
      return found != round.probed.end() && found->second == result;
    };
    const std::size_t dropped = times_dropped_by(round, id);
    follower.dropped = std::min(follower.dropped, dropped);
    if (round.heard.contains(id) || probe_was(ProbeResult::kCannotCallBack)) {
      follower = {.quiet_since = now, .was_heard = true, .dropped = dropped};
      yields_to_.erase(id);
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
    if (!out.verdict.leave_isr.contains(id) || follower.first_response) continue;
    out.verdict.cut.insert(id);
    // Only a leader that other brokers reach takes a silent follower out of its ISRs.
    if (times_dropped_by(round, id) > follower.dropped) yields_to_.insert(id);
  }
  out.verdict.yields_to = yields_to_;
  // Any broker's call back shows that this one can be reached.
  if (now - heard_any_at_ >= kProbeAfter) out.probe = round.brokers;
  return out;
}

}  // namespace moldau::replica
