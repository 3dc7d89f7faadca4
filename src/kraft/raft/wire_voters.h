// Converts between the wire messages of AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter and the
// Raft core's VoterChangeRequest, as wire_messages.h does for the other RPCs. The functions are
// pure, and run on any loop.
#pragma once

#include <optional>
#include <string_view>

#include "raft/messages.h"
#include "wire/add_raft_voter_request.h"
#include "wire/add_raft_voter_response.h"
#include "wire/remove_raft_voter_request.h"
#include "wire/remove_raft_voter_response.h"
#include "wire/update_raft_voter_request.h"
#include "wire/update_raft_voter_response.h"

namespace moldau::raft {

// AddRaftVoter has no field for the supported range of kraft.version, so the result has this node's
// own range. The new voter is asked for its range separately.
[[nodiscard]] VoterChangeRequest voter_change_of(const wire::AddRaftVoterRequest& request);
[[nodiscard]] VoterChangeRequest voter_change_of(const wire::RemoveRaftVoterRequest& request);
[[nodiscard]] VoterChangeRequest voter_change_of(const wire::UpdateRaftVoterRequest& request);

[[nodiscard]] wire::AddRaftVoterRequest add_request(const VoterChangeRequest& change,
                                                    std::string_view cluster_id);
[[nodiscard]] wire::RemoveRaftVoterRequest remove_request(const VoterChangeRequest& change,
                                                          std::string_view cluster_id);
[[nodiscard]] wire::UpdateRaftVoterRequest update_request(const VoterChangeRequest& change,
                                                          std::string_view cluster_id);

// Builds the wire response to a voter change. `listener` names the listener on which the request
// arrived.
template <class Message>
[[nodiscard]] Message voter_change_response(const VoterChangeResponse& response,
                                            std::string_view listener) {
  Message message;
  message.error_code = response.error;
  if constexpr (requires { message.error_message; }) {
    message.error_message = response.message;
    if (response.message.empty()) message.error_message = std::nullopt;
  } else {
    message.current_leader.leader_id = response.view.leader.value_or(base::kNoBroker);
    message.current_leader.leader_epoch = response.view.epoch;
    if (const auto address = address_of(response.view.endpoints, listener)) {
      message.current_leader.host = address->host;
      message.current_leader.port = address->port;
    }
  }
  return message;
}

}  // namespace moldau::raft
