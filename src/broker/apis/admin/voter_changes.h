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

rt::Task<Answer> serve_add_raft_voter(ApiContext& shard, Request request);
rt::Task<Answer> serve_remove_raft_voter(ApiContext& shard, Request request);
rt::Task<Answer> serve_update_raft_voter(ApiContext& shard, Request request);
// As the controller decides it; kraft.version is raised by the quorum, before the other features.
rt::Task<Answer> serve_update_features(ApiContext& shard, Request request);

}  // namespace moldau::broker
