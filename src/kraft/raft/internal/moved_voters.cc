// Voters of a dynamic quorum that are not where the log says. Only a leader can correct the log, so
// an election must do without it: each voter says in its messages where it listens, and one that
// reaches no majority asks the bootstrap servers. What it learns is kept in memory only.
#include <utility>

#include "raft/raft.h"

namespace moldau::raft {

using internal::Follower;
using internal::Prospective;

std::optional<HostPort> Raft::address_of_voter(const VoterNode& voter) const {
  const auto moved = moved_.find(voter.key);
  if (moved != moved_.end()) return moved->second;
  return address_of(voter.endpoints, options_.default_listener);
}

void Raft::hear_address(const LogIdentity& peer) {
  if (!peer.address || peer.address->listener != options_.default_listener) return;
  const HostPort& address = peer.address->at;
  if (peer.replica.id == leader_id()) relocate_leader({{options_.default_listener, address}});
  const VoterNode* voter = voters().find(peer.replica.id);
  if (voter == nullptr || voter->key != peer.replica || address_of_voter(*voter) == address) {
    return;
  }
  moved_.insert_or_assign(voter->key, address);
  // A request to the old address need not be waited for. The leader's may have been right, though.
  if (role() != Role::kFollower) peers_.reset(voter->key.id);
}

void Raft::forget_corrected_addresses() {
  std::erase_if(moved_, [this](const auto& moved) {
    const VoterNode* voter = voters().find(moved.first.id);
    return voter == nullptr || voter->key != moved.first ||
           address_of(voter->endpoints, options_.default_listener) == moved.second;
  });
}

void Raft::relocate_leader(Endpoints endpoints) {
  if (log_.kraft_version() < kKRaftVersion1) return;
  Endpoints* known = nullptr;
  if (auto* follower = std::get_if<Follower>(&state_);
      follower != nullptr && !follower->has_fetched) {
    known = &follower->leader_endpoints;
  } else if (auto* prospective = std::get_if<Prospective>(&state_)) {
    known = &prospective->leader_endpoints;
  }
  const std::string& listener = options_.default_listener;
  if (known != nullptr && address_of(*known, listener) != address_of(endpoints, listener)) {
    *known = std::move(endpoints);
  }
}

// All at once, since any of them may be silent. Requests and responses both tell an address.
void Raft::search_for_voters(Prospective& state) {
  if (state.has_searched || log_.kraft_version() < kKRaftVersion1) return;
  const base::Instant at = state.began + options_.timeouts.election / 2;
  if (now_.instant < at) return wake_by(at);
  if (!may_fetch()) return;
  state.has_searched = true;
  for (const auto& [id, address] : whom_to_ask()) {
    if (id.value() < 0) send_fetch(id, address);
  }
}

}  // namespace moldau::raft
