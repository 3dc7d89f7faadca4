// Peers that have our cluster id and another metadata log. Nothing that they say counts, not even
// their epoch, so the voters that share our log elect a leader among themselves. Where too few of
// those are left, this replica stops and keeps its log.
#include <algorithm>
#include <string_view>
#include <utility>

#include "raft/raft.h"

namespace moldau::raft {
namespace {

constexpr std::string_view kLostQuorumRemedy =
    ". Voters were emptied, formatted again or restored from a backup. This node stops and keeps "
    "its committed metadata. "
    "`moldau help docs/operating/recovery.md#conflicting-metadata` shows how to rebuild the "
    "quorum from this node or to give up its metadata";

// For so many election timeouts a replica looks for a leader of its own log beside a foreign one.
constexpr int kElectionsBesideForeignLeader = 5;

template <class Message>
void sign(Message& message, const LogIdentity& own) {
  std::visit(
      [&own](auto& each) {
        if constexpr (requires { each.sender; }) each.sender = each.sender.value_or(own);
      },
      message);
}

// It names no leader and no epoch: ours mean nothing in the sender's log.
Response rejection_of(const Request& request) {
  constexpr auto kError = wire::ErrorCode::kInconsistentClusterId;
  if (std::holds_alternative<VoteRequest>(request)) return VoteResponse{.error = kError};
  if (std::holds_alternative<FetchRequest>(request)) return FetchResponse{.error = kError};
  if (std::holds_alternative<BeginQuorumEpochRequest>(request)) {
    return BeginQuorumEpochResponse{.error = kError};
  }
  if (std::holds_alternative<EndQuorumEpochRequest>(request)) {
    return EndQuorumEpochResponse{.error = kError};
  }
  return FetchSnapshotResponse{.error = kError};
}

// A full history has lost its oldest epochs, and with them the place where two logs may have
// parted.
bool has_forgotten(const EpochHistory& history, OffsetAndEpoch end) {
  return end.offset > base::Offset(0) && history.size() >= kEpochSpansMax &&
         history.front().epoch > end.epoch;
}

}  // namespace

LogIdentity Raft::lineage(base::LeaderEpoch marked) const {
  LogIdentity own{
      .replica = options_.self, .founded = log_.committed().founded, .mark = log_.mark_of(marked)};
  if (const auto offset = log_.voters_offset(); offset && is_voter()) {
    own.voters_offset = std::max(*offset, base::Offset(0));
    const std::string& listener = options_.default_listener;
    if (const auto address = address_of(options_.listeners, listener)) {
      own.address = {.listener = listener, .at = *address};
    }
  }
  own.testimony = {
      .witnessed = witnessed_, .just_started = !met_leader_, .accepts_loss = accepts_loss_};
  return own;
}

// Two logs that have parted need not share an epoch whose mark shows it. So the history goes with
// every message that can change whom its receiver follows.
void Raft::sign_output() {
  if (out_.send.empty() && out_.answer.empty()) return;
  const LogIdentity own = lineage(log_.last_epoch());
  const auto with_history = [&] {
    LogIdentity whole = own;
    whole.history = log_.history();
    return whole;
  };
  for (Send& send : out_.send) {
    const bool routine =
        std::holds_alternative<FetchRequest>(send.request) && in_touch(now_.instant);
    sign(send.request, routine ? own : with_history());
    if (auto* vote = std::get_if<VoteRequest>(&send.request); vote != nullptr && vote->sender) {
      vote->sender->uncommitted = log_.uncommitted_history();
    }
  }
  for (Answer& answer : out_.answer) {
    const auto* fetch = std::get_if<FetchResponse>(&answer.response);
    const bool routine =
        fetch != nullptr && fetch->error == wire::ErrorCode::kNone && !fetch->snapshot;
    sign(answer.response, routine ? own : with_history());
  }
}

std::optional<std::string> Raft::why_foreign(const LogIdentity& peer) const {
  const Committed& committed = log_.committed();
  if (peer.founded && committed.founded) {
    if (peer.founded != committed.founded) return "its log has another first record";
  } else if (const VoterSet* settled = log_.voters_before(committed.end.offset)) {
    // A voter's new disk is added by a record that comes after those which name the old disk.
    const VoterNode* voter = settled->find(peer.replica.id);
    if (voter != nullptr && !voter->is(peer.replica) && peer.voters_offset &&
        *peer.voters_offset < committed.end.offset) {
      return "it acts as a voter in the place of " + voter->key.to_string();
    }
    // A log that has had no other voter from its first record on cannot have made the peer one.
    if (peer.voters_offset && committed.founded && log_.has_had_only_voter(options_.self)) {
      return "it acts as a voter, and this node has always been the only one";
    }
  }
  if (!peer.history.empty()) {
    if (const auto offset = find_conflict(log_.history(), peer.history)) {
      return "it is without the committed metadata at offsets from " +
             std::to_string(offset->value()) + " on, and has committed other records there";
    }
  }
  if (!peer.mark) return std::nullopt;
  const auto ours = log_.mark_of(peer.mark->epoch);
  if (!ours || ours == peer.mark) return std::nullopt;
  return "epoch " + std::to_string(ours->epoch.value()) + " has other records there";
}

bool Raft::note_if_foreign(const LogIdentity& peer) {
  const auto why = why_foreign(peer);
  if (!why) {
    foreign_voters_.erase(peer.replica.id);
    return false;
  }
  const std::string finding = "node " + peer.replica.to_string() +
                              " has this cluster's id and another metadata log (" + *why + ")";
  if (logged_foreign_.size() >= kVotersMax) logged_foreign_.clear();
  if (logged_foreign_.insert(peer.replica).second) {
    fault(finding +
          ", and is ignored. If one of the two nodes was formatted again, empty that node and "
          "start it with --cluster-id alone. After a restore of the voters, give up the newer "
          "metadata as "
          "`moldau help docs/operating/recovery.md#conflicting-metadata` says");
  }
  if (peer.replica.id == options_.self.id || !voters().is_voter(peer.replica)) return true;
  foreign_voters_.insert(peer.replica.id);
  if (!in_touch(now_.instant) && foreign_voters_.size() + voters().majority() > voters().size()) {
    out_.fatal = finding + ", and no majority of the voters has this node's log" +
                 std::string(kLostQuorumRemedy);
  }
  return true;
}

bool Raft::reject_foreign(const input::PeerRequest& input) {
  const LogIdentity* sender = sender_of(input.request);
  if (sender == nullptr || !note_if_foreign(*sender)) return false;
  // An elected leader expects one of its voters here, so clients of its cluster come here too.
  const auto* begin = std::get_if<BeginQuorumEpochRequest>(&input.request);
  if (begin != nullptr && begin->voter.value_or(ReplicaKey{}).id == options_.self.id &&
      (!is_for_us(begin->voter) || voters().is_only_voter(options_.self))) {
    out_.fatal = "this node belongs to a second quorum with its cluster's id: node " +
                 sender->replica.to_string() +
                 " leads a quorum that has another metadata log and a voter with this node's id. "
                 "To join that quorum, move this node's data directories aside and start it with "
                 "--cluster-id alone. Never format a new disk with --standalone";
  }
  Response response = rejection_of(input.request);
  // The leader names itself only to a sender whose history it has compared.
  if (auto* fetch = std::get_if<FetchResponse>(&response);
      fetch != nullptr && role() == Role::kLeader && !sender->history.empty()) {
    fetch->view.leader = options_.self.id;
  }
  // With our history and our mark of the same epoch the sender comes to the same finding.
  LogIdentity own = lineage(sender->mark.value_or(EpochFingerprint{}).epoch);
  own.history = log_.history();
  sign(response, own);
  out_.answer.push_back({.id = input.id, .response = std::move(response), .attach = {}});
  return true;
}

bool Raft::reject_foreign(base::BrokerId from, const Response& response) {
  const LogIdentity* sender = sender_of(response);
  if (sender == nullptr) return false;
  const auto* fetch = std::get_if<FetchResponse>(&response);
  if (!note_if_foreign(*sender)) {
    if (fetch == nullptr || !fetch->snapshot) return false;
    if (!has_forgotten(sender->history, log_.committed().end)) return false;
    out_.fatal = "this node has missed at least " + std::to_string(kEpochSpansMax) +
                 " elections, so it cannot check that the leader's snapshot has its committed "
                 "metadata. It stops and keeps that. Unless the voters were restored from a backup "
                 "meanwhile, they have it all: give up this node's metadata as "
                 "`moldau help docs/operating/recovery.md#conflicting-metadata` says";
    return true;
  }
  const auto conflict = find_conflict(log_.history(), sender->history);
  // A restored quorum may have other voters than this log, so that too few of ours ever respond.
  // A broker that ran on would take records for topics that the cluster no longer has.
  const bool restored_leader = conflict && sender->founded == log_.committed().founded &&
                               fetch != nullptr && fetch->view.leader == sender->replica.id;
  const base::Instant gives_up =
      last_leader_.holds_until + options_.timeouts.election * kElectionsBesideForeignLeader;
  if (restored_leader && met_leader_ && !in_touch(now_.instant) && now_.instant >= gives_up) {
    out_.fatal =
        "node " + std::to_string(sender->replica.id.value()) +
        " leads without this node's committed metadata, and no leader that has it responds" +
        std::string(kLostQuorumRemedy);
    return true;
  }
  if (auto* follower = std::get_if<internal::Follower>(&state_);
      follower != nullptr && follower->leader == from) {
    // The leader's snapshot must not replace committed metadata that conflicts with it.
    if (fetch != nullptr && fetch->snapshot && conflict && !keeps_committed(*conflict)) return true;
    leader_does_not_listen(*follower);
  }
  return true;
}

bool Raft::keeps_committed(base::Offset end) {
  const base::Offset committed = std::max(log_.committed().end.offset, log_.start_offset());
  if (end >= committed) return true;
  out_.fatal = "node " + std::to_string(leader_id().value_or(base::kNoBroker).value()) +
               " leads epoch " + std::to_string(epoch_.value()) +
               " without the committed metadata at offsets " + std::to_string(end.value()) +
               " to " + std::to_string(committed.value() - 1) + std::string(kLostQuorumRemedy);
  return false;
}

}  // namespace moldau::raft
