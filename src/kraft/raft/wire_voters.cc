#include "raft/wire_voters.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "raft/internal/wire_common.h"

namespace moldau::raft {
namespace {

template <class Message>
ReplicaKey key_in(const Message& message) {
  return {.id = message.voter_id, .directory = message.voter_directory_id};
}

template <class Message>
Message message_about(const VoterChangeRequest& change, std::string_view cluster_id) {
  Message message;
  message.cluster_id = std::string(cluster_id);
  message.voter_id = change.voter.key.id;
  message.voter_directory_id = change.voter.key.directory;
  if constexpr (requires { message.listeners; }) {
    message.listeners = internal::list_of<typename Message::Listener>(change.voter.endpoints);
  }
  return message;
}

}  // namespace

VoterChangeRequest voter_change_of(const wire::AddRaftVoterRequest& request) {
  return {.kind = VoterChangeRequest::Kind::kAdd,
          .voter = {.key = key_in(request),
                    .endpoints = internal::endpoints_of(request.listeners),
                    .supported = kSupportedKRaftVersions},
          .ack_when_committed = request.ack_when_committed,
          .timeout = std::max(request.timeout_ms, base::Milliseconds32(0))};
}

VoterChangeRequest voter_change_of(const wire::RemoveRaftVoterRequest& request) {
  return {.kind = VoterChangeRequest::Kind::kRemove, .voter = {.key = key_in(request)}};
}

VoterChangeRequest voter_change_of(const wire::UpdateRaftVoterRequest& request) {
  const auto& range = request.kraft_version_feature;
  return {.kind = VoterChangeRequest::Kind::kUpdate,
          .voter = {.key = key_in(request),
                    .endpoints = internal::endpoints_of(request.listeners),
                    .supported = {range.min_supported_version, range.max_supported_version}},
          .epoch = request.current_leader_epoch};
}

wire::AddRaftVoterRequest add_request(const VoterChangeRequest& change,
                                      std::string_view cluster_id) {
  auto message = message_about<wire::AddRaftVoterRequest>(change, cluster_id);
  message.timeout_ms = std::chrono::duration_cast<base::Milliseconds32>(change.timeout);
  message.ack_when_committed = change.ack_when_committed;
  return message;
}

wire::RemoveRaftVoterRequest remove_request(const VoterChangeRequest& change,
                                            std::string_view cluster_id) {
  return message_about<wire::RemoveRaftVoterRequest>(change, cluster_id);
}

wire::UpdateRaftVoterRequest update_request(const VoterChangeRequest& change,
                                            std::string_view cluster_id) {
  auto message = message_about<wire::UpdateRaftVoterRequest>(change, cluster_id);
  message.current_leader_epoch = change.epoch;
  message.kraft_version_feature.min_supported_version = change.voter.supported.min;
  message.kraft_version_feature.max_supported_version = change.voter.supported.max;
  return message;
}

}  // namespace moldau::raft
