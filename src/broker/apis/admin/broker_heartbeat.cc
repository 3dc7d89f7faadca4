// BrokerHeartbeat on the loop of its connection.
#include "apis/admin/broker_heartbeat.h"

#include <utility>

#include "apis/admin/controller.h"

namespace moldau::broker {
namespace {

rt::Task<> pass_heartbeat_connection(BrokerServices* node, base::BrokerId broker,
                                     std::shared_ptr<const std::atomic<bool>> open) {
  node->controller().set_heartbeat_connection(broker, std::move(open));
  co_return;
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
  auto response =
      co_await handle_by_controller<wire::BrokerHeartbeatRequest, Operation::kClusterAction>(
          *shard, std::move(context), std::move(request));
  if (response.error_code != wire::ErrorCode::kNone || peer_gone.stop_requested())
    co_return response;
  auto open = shard->heartbeat_connections().watch(broker, peer_gone);
  co_await rt::call(shard->loop(), shard->broker().loop0(),
                    pass_heartbeat_connection(&shard->broker(), broker, std::move(open)));
  co_return response;
}

}  // namespace moldau::broker
