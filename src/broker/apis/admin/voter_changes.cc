#include "apis/admin/voter_changes.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "apis/admin/controller.h"
#include "apis/broker_services.h"
#include "metadata/metadata_version.h"
#include "rt/call.h"

namespace moldau::broker {
namespace {

// A client that reaches only brokers cannot learn where a controller listens, so a request to add
// one may leave that to its registration.
void add_registered_listeners(const metadata::Image& image, raft::VoterNode& voter) {
  const auto* found = image.controllers().find(voter.key.id);
  if (!voter.endpoints.empty() || found == nullptr) return;
  for (const auto& listener : found->endpoints) {
    voter.endpoints.emplace(listener.name,
                            raft::HostPort{.host = listener.host, .port = listener.port});
  }
}

// As a voter it would count for majorities and could never lead.
bool is_only_broker(const metadata::Image& image, base::BrokerId id) {
  const auto version = image.metadata_version();
  return version && version->controller_registration() && image.brokers().contains(id) &&
         !image.controllers().contains(id);
}

rt::Task<raft::VoterChangeResponse> change_voters_for(BrokerServices* broker,
                                                      RequestContext context,
                                                      raft::VoterChangeRequest change) {
  if (context.api_key != wire::ApiKey::kUpdateRaftVoter && broker->controller().active()) {
    raft::VoterChangeResponse refused;
    refused.error = CommitRights(*broker, broker->controller().image())
                        .check_cluster(context, Operation::kAlter);
    if (refused.error != wire::ErrorCode::kNone) co_return refused;
  }
  co_return co_await broker->raft().change_voters(std::move(change));
}

rt::Task<raft::VoterChangeResponse> ask_quorum(ApiContext* shard, RequestContext context,
                                               raft::VoterChangeRequest change) {
  co_return co_await rt::call(
      shard->loop(), shard->broker().loop0(),
      change_voters_for(&shard->broker(), std::move(context), std::move(change)));
}

}  // namespace

template <class Message>
rt::Task<Answer> serve_voter_change(ApiContext* shard, Request request) {
  const Operation operation = std::is_same_v<Message, wire::UpdateRaftVoterRequest>
                                  ? Operation::kClusterAction
                                  : Operation::kAlter;
  const RequestContext& context = request.context;
  Message message;
  if (auto refused = read_body(*shard, request, message)) co_return std::move(*refused);
  const std::string& cluster_id = shard->broker().cluster_id();
  raft::VoterChangeRequest change = raft::voter_change_of(message);
  const bool adds = change.kind == raft::VoterChangeRequest::Kind::kAdd;
  raft::VoterChangeResponse outcome;
  if (!shard->authorizer().authorize(context, operation, ResourceType::kCluster,
                                     kClusterResource)) {
    outcome.error = wire::ErrorCode::kClusterAuthorizationFailed;
  } else if (message.cluster_id.value_or(cluster_id) != cluster_id) {
    outcome.error = wire::ErrorCode::kInconsistentClusterId;
    outcome.message = "The request names another cluster than this one, " + cluster_id + ".";
  } else if (adds && is_only_broker(*shard->image(), change.voter.key.id)) {
    outcome.error = wire::ErrorCode::kInvalidRequest;
    outcome.message = "The node is only a broker. Start it with controller in process.roles.";
  } else {
    if (adds) add_registered_listeners(*shard->image(), change.voter);
    const std::string voter = std::to_string(change.voter.key.id.value());
    outcome = co_await ask_quorum(shard, context, std::move(change));
    // A voter updates its own addresses at each start.
    if (outcome.error == wire::ErrorCode::kNone && operation == Operation::kAlter) {
      shard->audit().change(AuditKind::kChange, context,
                            (adds ? "added voter " : "removed voter ") + voter);
    } else if (outcome.error == wire::ErrorCode::kRequestTimedOut &&
               operation == Operation::kAlter) {
      shard->audit().change(AuditKind::kChange, context,
                            (adds ? "asked to add voter " : "asked to remove voter ") + voter +
                                " (the request timed out)");
    }
  }
  Answer answered =
      answer(*shard, context,
             raft::voter_change_response<ResponseOf<Message>>(outcome, context.listener->name));
  answered.not_controller = outcome.error == wire::ErrorCode::kNotLeaderOrFollower;
  co_return answered;
}

template rt::Task<Answer> serve_voter_change<wire::AddRaftVoterRequest>(ApiContext*, Request);
template rt::Task<Answer> serve_voter_change<wire::RemoveRaftVoterRequest>(ApiContext*, Request);
template rt::Task<Answer> serve_voter_change<wire::UpdateRaftVoterRequest>(ApiContext*, Request);

rt::Task<wire::UpdateFeaturesResponse> handle_update_features(ApiContext* shard,
                                                              RequestContext context,
                                                              wire::UpdateFeaturesRequest request) {
  using Features = wire::UpdateFeaturesRequest;
  const bool raises = std::ranges::any_of(request.feature_updates, [shard](const auto& update) {
    return update.feature == metadata::kKraftVersionFeature &&
           update.max_version_level > shard->broker().kraft_level();
  });
  if (raises) {
    Features trial = request;
    trial.validate_only = true;
    // The controller decides once for each id, and that decision must be the real one.
    RequestContext trial_context = context;
    trial_context.forward_id.reset();
    auto tried = co_await handle_by_controller<Features, Operation::kAlter>(
        *shard, std::move(trial_context), trial);
    if (tried.error_code != wire::ErrorCode::kNone) co_return tried;
    const raft::VoterChangeResponse raised = co_await ask_quorum(
        shard, context,
        {.kind = raft::VoterChangeRequest::Kind::kUpgrade, .validate_only = request.validate_only});
    if (raised.error != wire::ErrorCode::kNone) {
      auto refused = refuse_all(request, raised.error == wire::ErrorCode::kNotLeaderOrFollower
                                             ? wire::ErrorCode::kNotController
                                             : wire::ErrorCode::kInvalidUpdateVersion);
      refused.error_message = raised.message;
      co_return refused;
    }
    if (!request.validate_only) {
      shard->audit().change(AuditKind::kChange, context, "raised feature kraft.version");
    }
  }
  co_return co_await handle_by_controller<Features, Operation::kAlter>(*shard, std::move(context),
                                                                       std::move(request));
}

}  // namespace moldau::broker
