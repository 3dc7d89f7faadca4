// The requests that change the quorum itself (KIP-853), on the controller listener. The quorum's
// leader decides them, not the controller. Brokers forward all but UpdateRaftVoter.
#pragma once

#include "apis/api.h"
#include "apis/api_context.h"
#include "controller_server/controller_answers.h"
#include "raft/wire_voters.h"

namespace moldau::broker {

template <>
struct ResponseFor<wire::AddRaftVoterRequest> {
  using Type = wire::AddRaftVoterResponse;
};
template <>
struct ResponseFor<wire::RemoveRaftVoterRequest> {
  using Type = wire::RemoveRaftVoterResponse;
};
template <>
struct ResponseFor<wire::UpdateRaftVoterRequest> {
  using Type = wire::UpdateRaftVoterResponse;
};

// For the three requests above.
template <class Message>
rt::Task<Answer> serve_voter_change(ApiContext* shard, Request request);
// As the controller decides it; kraft.version is raised by the quorum, before the other features.
rt::Task<wire::UpdateFeaturesResponse> handle_update_features(ApiContext* shard,
                                                              RequestContext context,
                                                              wire::UpdateFeaturesRequest request);

}  // namespace moldau::broker
