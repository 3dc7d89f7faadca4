// The handler of BrokerHeartbeat. It also lets the controller know whether the connection that
// carries a broker's heartbeats is still open: the kernel closes it when the process dies.
#pragma once

#include <atomic>
#include <map>
#include <memory>

#include "base/ids.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "server/request_context.h"
#include "wire/broker_heartbeat_request.h"
#include "wire/broker_heartbeat_response.h"

namespace moldau::broker {

class ApiContext;

// Of one loop; at most one for each broker that has registered.
class HeartbeatConnections {
 public:
  // The flag, for any loop, is true until the broker's latest `peer_gone` stops.
  [[nodiscard]] std::shared_ptr<const std::atomic<bool>> watch(base::BrokerId broker,
                                                               rt::StopToken peer_gone);

 private:
  struct Watched : rt::StopCallback {
    Watched() : StopCallback(&Watched::closed) {}
    static void closed(rt::StopCallback& callback) {
      *static_cast<Watched&>(callback).open = false;
    }

    std::shared_ptr<std::atomic<bool>> open = std::make_shared<std::atomic<bool>>(false);
  };

  std::map<base::BrokerId, Watched> watched_;
};

rt::Task<wire::BrokerHeartbeatResponse> handle_broker_heartbeat(
    ApiContext* shard, RequestContext context, wire::BrokerHeartbeatRequest request);

}  // namespace moldau::broker
