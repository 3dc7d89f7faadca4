// Answers to Vote, BeginQuorumEpoch and EndQuorumEpoch. The checks come in Kafka's order.
#include <algorithm>
#include <utility>

#include "raft/raft.h"

namespace moldau::raft {

using internal::Candidate;
using internal::Follower;
using internal::Leader;
using internal::Prospective;
using internal::Unattached;
using wire::ErrorCode;

std::optional<ErrorCode> Raft::check_voter_request(base::BrokerId sender,
                                                   base::LeaderEpoch epoch) const {
  if (epoch < epoch_) return ErrorCode::kFencedLeaderEpoch;
  if (sender.value() < 0) return ErrorCode::kInvalidRequest;
  return std::nullopt;
}

bool Raft::is_for_us(const std::optional<ReplicaKey>& voter) const {
  if (!voter) return true;
  if (voter->id != options_.self.id) return false;
  return voter->directory.is_zero() || voter->directory == options_.self.directory;
}

VoteResponse Raft::vote(const VoteRequest& request) {
  const auto refuse = [this](ErrorCode error) {
    return VoteResponse{.error = error, .view = view(), .granted = false};
  };
  // A candidate's epoch is new, so no record can be of it; before a pre-vote there may have been a
  // leader in the same epoch.
  const bool epoch_possible =
      request.pre_vote ? request.last.epoch <= request.epoch : request.last.epoch < request.epoch;
  if (request.last.offset.value() < 0 || request.last.epoch.value() < 0 || !epoch_possible) {
    return refuse(ErrorCode::kInvalidRequest);
  }
  if (const auto error = check_voter_request(request.candidate.id, request.epoch)) {
    return refuse(*error);
  }
  if (request.epoch > epoch_) become_unattached(request.epoch, std::nullopt);
  if (!is_for_us(request.voter)) return refuse(ErrorCode::kInvalidVoterKey);

  const bool granted = can_grant(request);
  if (granted && request.pre_vote) give_way();
  if (granted && !request.pre_vote) {
    // The candidate is at least as good as we are: give it a whole timeout.
    if (auto* state = std::get_if<Unattached>(&state_); state != nullptr && !state->voted) {
      state->voted = request.candidate;
      state->election_deadline = election_deadline();
    } else if (auto* nominee = std::get_if<Prospective>(&state_);
               nominee != nullptr && !nominee->voted) {
      nominee->voted = request.candidate;
      nominee->votes = new_votes();
      nominee->election_deadline = election_deadline();
    }
  }
  return {.error = ErrorCode::kNone, .view = view(), .granted = granted};
}

// All voters learn at the same moment that their leader is gone. One that has granted a pre-vote
// holds back, or both would become candidates and split the vote.
void Raft::give_way() {
  const base::Instant until = now_.instant + kStandingGap * 3;
  if (auto* follower = std::get_if<Follower>(&state_);
      follower != nullptr && follower->gone != Follower::Gone::kNo) {
    follower->fetch_deadline = std::max(follower->fetch_deadline, until);
  } else if (auto* prospective = std::get_if<Prospective>(&state_);
             prospective != nullptr && prospective->hurried) {
    prospective->votes = new_votes();
    prospective->quiet_until = until;
    peers_.reset_all();
  }
}

bool Raft::can_grant(const VoteRequest& request) const {
  if (request.candidate.id == options_.self.id) return false;  // a second node with our id
  if (abstains_ || withholds_vote(request)) return false;
  // After a restore, a log can end in a later epoch and still lack what is committed here.
  if (request.sender && find_conflict(log_.history(), request.sender->uncommitted)) return false;
  const bool up_to_date =
      request.last >= log_.end() && request.last.offset >= log_.committed().end.offset;
  if (request.pre_vote) {
    if (std::holds_alternative<Leader>(state_)) return false;
    const auto* follower = std::get_if<Follower>(&state_);
    if (follower != nullptr && follower->has_fetched) return false;
    // Of two that stand at once with the same log, the lower id goes first.
    const auto* rival = std::get_if<Prospective>(&state_);
    if (rival != nullptr && rival->hurried && request.last == log_.end()) {
      return request.candidate.id < options_.self.id;
    }
    return up_to_date;
  }
  if (!std::holds_alternative<Unattached>(state_) && !std::holds_alternative<Prospective>(state_)) {
    return false;
  }
  if (const auto before = voted()) {
    return before->id == request.candidate.id &&
           (before->directory.is_zero() || before->directory == request.candidate.directory);
  }
  if (leader_id()) return false;  // one leader an epoch, and there is one already
  return up_to_date;
}

bool Raft::follow_if_newer(std::optional<base::BrokerId> leader, base::LeaderEpoch epoch,
                           Endpoints endpoints) {
  const auto known = leader_id();
  if (leader == options_.self.id) {
    if (role() == Role::kLeader && epoch == epoch_) return true;
    // Nobody can fetch from its own id, so the metadata would never tell a replaced process. A new
    // disk hears of its dead predecessor's epoch before it has met a leader.
    const bool never_led =
        epoch > epoch_ || (epoch == epoch_ && !known && role() != Role::kResigned);
    if (never_led && met_leader_) {
      out_.fatal =
          "node.id " + std::to_string(options_.self.id.value()) +
          " is taken: another process with it was elected leader of the metadata quorum in epoch " +
          std::to_string(epoch.value()) +
          "; if it replaces this node, do not start this node again; otherwise make sure that it "
          "has stopped, and start this node again";
      return false;
    }
    fault("a peer says that we lead epoch " + std::to_string(epoch.value()) +
          ", which we do not: is our directory an old copy?");
    return false;
  }
  if (epoch == epoch_ && leader && known && *leader != *known) {
    fault("a peer says that node " + std::to_string(leader->value()) + " leads epoch " +
          std::to_string(epoch.value()) + ", which node " + std::to_string(known->value()) +
          " leads");
    return false;
  }
  const bool dialable = address_of(endpoints, options_.default_listener).has_value();
  if (epoch > epoch_) {
    if (leader && dialable) {
      become_follower(epoch, *leader, std::move(endpoints));
    } else {
      become_unattached(epoch, leader);
    }
  } else if (epoch == epoch_ && leader && dialable) {
    if (known) relocate_leader(endpoints);
    if (auto* follower = std::get_if<Follower>(&state_)) {
      if (endpoints.size() > follower->leader_endpoints.size()) {
        follower->leader_endpoints = std::move(endpoints);
      }
    } else if (!known || std::holds_alternative<Unattached>(state_)) {
      become_follower(epoch, *leader, std::move(endpoints));
    }
  }
  return true;
}

BeginQuorumEpochResponse Raft::begin_epoch(const BeginQuorumEpochRequest& request) {
  const auto respond = [this](ErrorCode error) {
    return BeginQuorumEpochResponse{.error = error, .view = view()};
  };
  if (const auto error = check_voter_request(request.leader, request.epoch)) {
    return respond(*error);
  }
  Endpoints endpoints = request.leader_endpoints.empty() ? voters().endpoints_of(request.leader)
                                                         : request.leader_endpoints;
  if (!follow_if_newer(request.leader, request.epoch, std::move(endpoints))) {
    return respond(ErrorCode::kUnknownServerError);
  }
  return respond(is_for_us(request.voter) ? ErrorCode::kNone : ErrorCode::kInvalidVoterKey);
}

EndQuorumEpochResponse Raft::end_epoch(const EndQuorumEpochRequest& request) {
  const auto respond = [this](ErrorCode error) {
    return EndQuorumEpochResponse{.error = error, .view = view()};
  };
  if (const auto error = check_voter_request(request.leader, request.epoch)) {
    return respond(*error);
  }
  Endpoints endpoints = request.leader_endpoints.empty() ? voters().endpoints_of(request.leader)
                                                         : request.leader_endpoints;
  if (!follow_if_newer(request.leader, request.epoch, std::move(endpoints))) {
    return respond(ErrorCode::kUnknownServerError);
  }
  if (auto* follower = std::get_if<Follower>(&state_);
      follower != nullptr && follower->leader == request.leader) {
    follower->gone = Follower::Gone::kResigned;
    follower->has_fetched = false;
    follower->fetch_deadline = now_.instant + backoff_after_resignation(request.preferred);
  }
  return respond(ErrorCode::kNone);
}

// The best successor stands at once, the others later and later, so that their elections do not
// collide.
base::Duration Raft::backoff_after_resignation(const std::vector<ReplicaKey>& preferred) const {
  const base::Duration longest = options_.timeouts.election_backoff_max;
  const auto ours = std::ranges::find_if(preferred, [this](const ReplicaKey& key) {
    return key.id == options_.self.id &&
           (key.directory.is_zero() || key.directory == options_.self.directory);
  });
  const auto position = static_cast<std::size_t>(ours - preferred.begin());
  if (position == 0) return base::Duration(0);
  if (ours == preferred.end()) return longest;
  constexpr std::size_t kHalvingsMax = 30;
  const std::size_t halvings = std::min(preferred.size() - 1, kHalvingsMax);
  const base::Duration shortest = longest / (std::int64_t{1} << halvings);
  return std::min(longest, shortest * (std::int64_t{1} << std::min(position - 1, kHalvingsMax)));
}

}  // namespace moldau::raft
