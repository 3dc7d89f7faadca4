// Changes of the voters (KIP-853). A new set holds as soon as it is in the log. It differs from the
// one before by one voter at most, and that one is committed, so any two majorities overlap.
#include <algorithm>
#include <utility>

#include "raft/control_records.h"
#include "raft/raft.h"

namespace moldau::raft {

using internal::Follower;
using internal::Leader;
using internal::Progress;
using wire::ErrorCode;

namespace {

using Kind = VoterChangeRequest::Kind;

std::unexpected<VoterChangeResponse> no_change(ErrorCode error, std::string message) {
  return std::unexpected(VoterChangeResponse{.error = error, .message = std::move(message)});
}

std::string node_text(base::BrokerId id) { return "node " + std::to_string(id.value()); }

std::optional<std::string> malformed(const VoterChangeRequest& request,
                                     const std::string& listener) {
  if (request.kind == Kind::kUpgrade) return std::nullopt;
  const VoterNode& voter = request.voter;
  if (voter.key.id.value() < 0 || voter.key.directory.is_zero()) {
    return "The request must name the voter's node id and directory id.";
  }
  if (request.kind == Kind::kRemove) return std::nullopt;
  if (!voter.endpoints.contains(listener)) {
    return "The request must name the voter's address on the listener " + listener + ".";
  }
  const bool usable = std::ranges::all_of(voter.endpoints, [](const auto& endpoint) {
    const auto& [name, address] = endpoint;
    return name.size() <= kEndpointTextMax && address.host.size() <= kEndpointTextMax &&
           !address.host.empty() && address.port != 0;
  });
  if (usable && voter.endpoints.size() <= kVoterEndpointsMax) return std::nullopt;
  return "A voter has at most " + std::to_string(kVoterEndpointsMax) +
         " listeners, each with a port, and a name and a host of at most " +
         std::to_string(kEndpointTextMax) + " bytes.";
}

bool runs(const KRaftVersionRange& range, KRaftVersion version) {
  return range.min <= version.value() && version.value() <= range.max;
}

}  // namespace

VoterNode Raft::own_node() const {
  return {
      .key = options_.self, .endpoints = options_.listeners, .supported = kSupportedKRaftVersions};
}

bool Raft::voters_committed() const {
  const auto offset = log_.voters_offset();
  return !offset || (high_watermark_ && *high_watermark_ > *offset);
}

// A voter whose removal is not committed may have the only log that can win (Raft thesis, 4.2.2).
bool Raft::may_stand() const {
  if (!options_.can_become_voter) return false;  // it has no controller that could lead
  if (abstains_) return false;
  if (is_voter()) return true;
  const auto offset = log_.voters_offset();
  if (!offset || voters_committed()) return false;
  const VoterSet* before = log_.voters_before(*offset);
  return before != nullptr && before->is_voter(options_.self);
}

std::optional<VoterChangeRequest> Raft::own_change(bool may_join) const {
  const auto* follower = std::get_if<Follower>(&state_);
  if (follower == nullptr || !follower->has_fetched || !voters_committed()) return std::nullopt;
  VoterChangeRequest request{.kind = Kind::kUpdate, .voter = own_node(), .epoch = epoch_};
  const VoterNode* listed = voters().find(options_.self.id);
  // With kraft.version 0 they always differ: the settings know no directory.
  if (is_voter()) return *listed == request.voter ? std::nullopt : std::optional(request);
  if (!may_join || log_.kraft_version() < kKRaftVersion1) return std::nullopt;
  request.kind = listed == nullptr ? Kind::kAdd : Kind::kRemove;
  if (listed != nullptr) request.voter = *listed;  // this node with the disk that it had before
  request.timeout = options_.timeouts.request;
  return request;
}

void Raft::change_voters(RequestId id, const VoterChangeRequest& request) {
  const auto respond = [&](VoterChangeResponse response) {
    response.view = view();
    out_.answer.push_back({.id = id, .response = std::move(response), .attach = {}});
  };
  const auto error = check_leader_request(request.kind == Kind::kUpdate ? request.epoch : epoch_);
  if (error) {
    respond({.error = *error, .message = "This node does not lead the metadata quorum."});
    return;
  }
  const bool fixed = log_.kraft_version() < kKRaftVersion1;
  if (fixed && (request.kind == Kind::kAdd || request.kind == Kind::kRemove)) {
    respond({.error = ErrorCode::kUnsupportedVersion,
             .message = "The voters are fixed because kraft.version is 0. Raise it to 1 first, "
                        "with moldau quorum upgrade."});
    return;
  }
  if (auto problem = malformed(request, options_.default_listener)) {
    respond({.error = ErrorCode::kInvalidRequest, .message = std::move(*problem)});
    return;
  }
  auto& leader = std::get<Leader>(state_);
  if (fixed && request.kind == Kind::kUpdate && voters().is_voter(request.voter.key)) {
    leader.announced.insert_or_assign(request.voter.key.id, request.voter);
    respond({});
    return;
  }
  auto next = next_voters(request);
  if (!next || request.validate_only || (!fixed && *next == voters())) {
    respond(next ? VoterChangeResponse{} : std::move(next.error()));
    return;
  }
  ControlBatch batch =
      voters_batch(*next, fixed ? std::optional(kKRaftVersion1) : std::nullopt,
                   {.base_offset = log_.end_offset(), .epoch = epoch_, .time = now_.wall});
  log_.append(batch.summary);
  log_operation(
      log_op::Append{.batches = {std::move(batch.summary)}, .bytes = std::move(batch.bytes)});
  refresh_voters();
  // A sole voter has not kept this up.
  leader.fetched_since_check.clear();
  leader.check_quorum_deadline = now_.instant + options_.timeouts.fetch * 3 / 2;
  update_leader_high_watermark();
  if (request.kind == Kind::kUpdate || !request.ack_when_committed) {
    respond({});
  } else {
    leader.voter_change = {.id = id, .deadline = now_.instant + request.timeout};
  }
}

Raft::NextVoters Raft::next_voters(const VoterChangeRequest& request) const {
  if (!high_watermark_ || !voters_committed()) {
    return no_change(ErrorCode::kRequestTimedOut,
                     "The leader's election or an earlier change of the voters is not committed.");
  }
  if (request.kind == Kind::kUpgrade) return upgraded_voters();
  const ReplicaKey& key = request.voter.key;
  VoterSet next = voters();
  if (request.kind == Kind::kAdd) {
    if (auto refused = check_new_voter(request.voter); !refused) {
      return std::unexpected(std::move(refused.error()));
    }
    if (request.needs_lineage && !fetches(key)->sends_lineage) {
      return no_change(ErrorCode::kInvalidRequest,
                       "The cluster has finalized moldau.version, which " + node_text(key.id) +
                           " lacks. Run Moldau there.");
    }
  } else if (!next.is_voter(key)) {
    return no_change(ErrorCode::kVoterNotFound, key.to_string() + " is not a voter.");
  }
  if (request.kind == Kind::kRemove) {
    next.remove(key.id);
    if (next.empty()) {
      return no_change(ErrorCode::kVoterNotFound,
                       key.to_string() + " is the last voter and cannot be removed.");
    }
  } else if (runs(request.voter.supported, log_.kraft_version())) {
    next.put(request.voter);
  } else {
    return no_change(ErrorCode::kInvalidRequest,
                     "The quorum has a kraft.version that " + node_text(key.id) + " cannot run.");
  }
  const auto alive = std::ranges::count_if(next.by_id(), [this](const auto& voter) {
    return voter.second.is(options_.self) || fetches(voter.second.key) != nullptr;
  });
  if (static_cast<std::size_t>(alive) >= next.majority()) return next;
  return no_change(ErrorCode::kRequestTimedOut,
                   "After this change no majority of the voters would be running. Start those "
                   "that are down, or remove them first.");
}

std::expected<void, VoterChangeResponse> Raft::check_new_voter(const VoterNode& voter) const {
  if (const VoterNode* listed = voters().find(voter.key.id)) {
    return no_change(ErrorCode::kDuplicateVoter,
                     "The voters include " + node_text(voter.key.id) + " already, as " +
                         listed->key.to_string() + "." +
                         (listed->key == voter.key ? "" : " Remove that one first."));
  }
  if (voters().size() >= kVotersMax) {
    return no_change(ErrorCode::kInvalidRequest,
                     "A quorum has at most " + std::to_string(kVotersMax) + " voters.");
  }
  const Progress* progress = fetches(voter.key);
  if (progress != nullptr && progress->caught_up) return {};
  return no_change(
      ErrorCode::kRequestTimedOut,
      voter.key.to_string() + (progress == nullptr
                                   ? " does not fetch from the leader. Start it, and check its ids."
                                   : " has not caught up with the leader yet."));
}

// The voters as they have described themselves: kraft.version 1 needs their directories.
Raft::NextVoters Raft::upgraded_voters() const {
  if (log_.kraft_version() >= kKRaftVersion1) return voters();
  const auto& announced = std::get<Leader>(state_).announced;
  VoterSet next;
  for (const auto& [id, fixed] : voters().by_id()) {
    const auto found = announced.find(id);
    if (id == options_.self.id) {
      next.put(own_node());
    } else if (found == announced.end()) {
      return no_change(ErrorCode::kRequestTimedOut,
                       "The leader has not heard from " + node_text(id) +
                           ". All voters must run while kraft.version is raised.");
    } else if (!runs(found->second.supported, kKRaftVersion1)) {
      return no_change(ErrorCode::kInvalidUpdateVersion,
                       "The voter " + node_text(id) + " cannot run kraft.version 1.");
    } else {
      next.put(found->second);
    }
  }
  return next;
}

const Progress* Raft::fetches(const ReplicaKey& replica) const {
  const auto& leader = std::get<Leader>(state_);
  const Progress* progress = nullptr;
  if (const auto voter = leader.voters.find(replica.id);
      voter != leader.voters.end() && voter->second.node.is(replica)) {
    progress = &voter->second.progress;
  } else if (const auto observer = leader.observers.find(replica);
             observer != leader.observers.end()) {
    progress = &observer->second;
  }
  if (progress == nullptr) return nullptr;
  const auto last = progress->last_fetch;
  return last && now_.instant - *last < options_.timeouts.fetch ? progress : nullptr;
}

void Raft::finish_voter_change(ErrorCode error, std::string message) {
  const auto change = std::exchange(std::get<Leader>(state_).voter_change, std::nullopt);
  if (!change) return;
  out_.answer.push_back(
      {.id = change->id,
       .response =
           VoterChangeResponse{.error = error, .view = view(), .message = std::move(message)},
       .attach = {}});
}

bool Raft::poll_voter_change() {
  const auto change = std::get<Leader>(state_).voter_change;
  if (voters_committed()) {
    finish_voter_change(ErrorCode::kNone, "");
    if (is_voter()) return false;
    become_resigned();
    return true;
  }
  if (change && now_.instant >= change->deadline) {
    finish_voter_change(ErrorCode::kRequestTimedOut,
                        "The change is in the leader's log and not committed yet.");
  } else if (change) {
    wake_by(change->deadline);
  }
  return false;
}

}  // namespace moldau::raft
