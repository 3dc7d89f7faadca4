// Voters that have less than they once had. Every replica passes on what it knows of each voter's
// progress, and a voter compares that with its own log. A vote request is read before it is
// answered, so the response says whether the candidate's knowledge has exposed the voter.
//
// A restored voter still votes for the better log, but its vote counts only when all voters grant
// theirs. Then no voter has a better log, and none leads or has stood in that epoch.
#include <algorithm>

#include "base/planted.h"
#include "base/text.h"
#include "raft/raft.h"

namespace moldau::raft {

using internal::Follower;
using internal::Leader;
using internal::Prospective;
using internal::Votes;

void Raft::handle_progress_report(const LogIdentity& peer) {
  if (!peer.testimony) return;
  const bool from_voter = voters().is_voter(peer.replica);
  const bool from_leader = peer.replica.id == leader_id();
  // A peer may have metadata that the quorum has given up. That must not stall later elections.
  if (!from_leader && is_abandoned(peer.testimony->witnessed.furthest())) return;
  // An observer with such metadata ends when it meets a leader, so one that has met one is heard.
  const bool doubtful = peer.testimony->just_started || in_touch(now_.instant);
  if (met_leader_ && !from_voter && !from_leader && doubtful) return;
  if (from_voter) testimonies_.insert_or_assign(peer.replica.id, *peer.testimony);
  for (const auto& [voter, reached] : peer.testimony->witnessed.progress) {
    if (voter == options_.self.id || voters().find(voter) != nullptr)
      witnessed_.raise(voter, reached);
  }
  if (!from_leader) forget_abandoned_progress();
  check_own_progress();
}

void Raft::check_own_progress() {
  witnessed_.restored = options_.can_become_voter &&
                        (witnessed_.restored || log_.end() < witnessed_.of(options_.self.id));
}

bool Raft::is_abandoned(OffsetAndEpoch reached) const {
  // A peer with a later epoch deposes the leader, and then speaks to replicas that have none.
  if (now_.instant < last_leader_.holds_until && reached.epoch > last_leader_.epoch) return true;
  // This log has committed an earlier epoch at that offset.
  return reached.epoch > log_.end().epoch && reached.offset <= log_.committed().end.offset;
}

// What lies beyond the commits of an elected leader was given up with a restore.
void Raft::forget_abandoned_progress() {
  if (!in_touch(now_.instant)) return;
  OffsetAndEpoch limit = log_.end();
  if (const auto* follower = std::get_if<Follower>(&state_)) {
    if (!follower->leader_committed) return;
    limit = {.offset = *follower->leader_committed, .epoch = epoch_};
  }
  std::erase_if(witnessed_.progress, [&](const auto& voter) { return voter.second > limit; });
}

void Raft::update_witnessed() {
  const auto* follower = std::get_if<Follower>(&state_);
  if (in_touch(now_.instant)) {
    last_leader_ = {.epoch = epoch_,
                    .holds_until = follower != nullptr ? follower->fetch_deadline
                                                       : now_.instant + options_.timeouts.fetch};
    forget_abandoned_progress();
    std::erase_if(witnessed_.progress,
                  [this](const auto& voter) { return voters().find(voter.first) == nullptr; });
    testimonies_.clear();
    accepts_loss_ = false;
    distrusted_majority_ = false;
  }
  if (is_voter()) witnessed_.raise(options_.self.id, durably_committed_end());
  if (const auto* leader = std::get_if<Leader>(&state_)) {
    witnessed_.restored = false;
    for (const auto& [id, voter] : leader->voters) {
      if (!voter.progress.end_offset) continue;
      const base::Offset reached =
          std::min(*voter.progress.end_offset, log_.committed().end.offset);
      witnessed_.raise(id, {.offset = reached, .epoch = log_.epoch_before(reached)});
    }
  } else if (follower != nullptr && follower->leader_committed &&
             durable_end_ >= *follower->leader_committed) {
    // The witnesses may not know of all that this voter had, but the leader's commits cover it.
    witnessed_.restored = false;
  }
  check_own_progress();
}

bool Raft::loss_is_accepted() const {
  return accepts_loss_ || std::ranges::any_of(testimonies_, [](const auto& voter) {
           return voter.second.accepts_loss;
         });
}

bool Raft::elects(const Votes& votes) const {
  if (!votes.won()) return false;
  if (base::planted(base::PlantedBug::kRestoredVoterCounts)) return true;
  if (votes.unanimous() || loss_is_accepted()) return true;
  return !witnessed_.restored && log_.end() >= witnessed_.furthest() &&
         votes.won_without_restored();
}

// A candidate without testimony would count the vote like any other.
bool Raft::withholds_vote(const VoteRequest& request) const {
  if ((request.sender && request.sender->testimony) || loss_is_accepted()) return false;
  return witnessed_.restored || request.last < witnessed_.furthest();
}

// The quickest majority need not include the one voter that knows of a restore.
bool Raft::awaits_witnesses(const Prospective& state) {
  const base::Instant until = state.began + options_.timeouts.election / 4;
  if (now_.instant >= until || !peers_.any_in_flight(now_.instant)) return false;
  const bool unchecked = std::ranges::any_of(testimonies_, [this](const auto& voter) {
    return !met_leader_ || voter.second.just_started;
  });
  if (unchecked) wake_by(until);
  return unchecked;
}

std::optional<std::string> Raft::why_votes_do_not_count(base::Instant now) const {
  if (in_touch(now) || !is_voter() || loss_is_accepted()) return std::nullopt;
  std::string restored;
  for (const auto& [id, voter] : voters().by_id()) {
    const auto told = testimonies_.find(id);
    if (id == options_.self.id ? witnessed_.restored
                               : told != testimonies_.end() && told->second.witnessed.restored) {
      base::append_listed(restored, std::to_string(id.value()));
    }
  }
  if (!restored.empty()) {
    return "a voter that has less metadata than it once had counts only in an election in which "
           "all voters take part (emptied or restored: " +
           restored + ")";
  }
  if (!distrusted_majority_) return std::nullopt;
  return "the metadata was committed up to offset " +
         std::to_string(witnessed_.furthest().offset.value()) +
         ", and the voters that respond lack some of it";
}

}  // namespace moldau::raft
