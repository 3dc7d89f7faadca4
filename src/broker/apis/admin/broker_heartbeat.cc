// BrokerHeartbeat on the loop of its connection.
#include "apis/admin/broker_heartbeat.h"

#include <utility>

#include "apis/admin/controller.h"
#include "apis/feature.h"

namespace moldau::broker {
namespace {

// Returns the tags of the response.
rt::Task<wire::UnknownTags> note_heartbeat(BrokerServices* node, base::BrokerId broker,
                                           std::shared_ptr<const std::atomic<bool>> open,
                                           wire::UnknownTags request, wire::UnknownTags response) {
  node->controller().set_heartbeat_connection(broker, std::move(open));
  for (const auto& feature : node->features()) {
    feature->respond_to_heartbeat(broker, request, response);
  }
  co_return response;
}

}  // namespace

std::shared_ptr<const std::atomic<bool>> HeartbeatConnections::watch(base::BrokerId broker,
                                                                     rt::StopToken peer_gone) {
  Watched& watched = watched_[broker];
  watched.leave();
  const bool open = peer_gone.source() != nullptr && !peer_gone.stop_requested();
  if (open) peer_gone.source()->add(watched);
  *watched.open = open;
  return watched.open;
}

rt::Task<wire::BrokerHeartbeatResponse> handle_broker_heartbeat(
    ApiContext* shard, RequestContext context, wire::BrokerHeartbeatRequest request) {
  const base::BrokerId broker = request.broker_id;
  const rt::StopToken peer_gone = context.peer_gone;
  wire::UnknownTags tags = request.unknown_tags;
  auto response =
      co_await handle_by_controller<wire::BrokerHeartbeatRequest, Operation::kClusterAction>(
          *shard, std::move(context), std::move(request));
  if (response.error_code != wire::ErrorCode::kNone || peer_gone.stop_requested())
    co_return response;
  auto open = shard->heartbeat_connections().watch(broker, peer_gone);
  response.unknown_tags =
      co_await rt::call(shard->loop(), shard->broker().loop0(),
                        note_heartbeat(&shard->broker(), broker, std::move(open), std::move(tags),
                                       std::move(response.unknown_tags)));
  co_return response;
}

}  // namespace moldau::broker
