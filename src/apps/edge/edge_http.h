// EdgeHttp is an edge's HTTP side: /healthz (the process responds), /readyz (a tunnel is open, and
// the edge does not stop) and /metrics. It names no topic, group or user, so it has no login. It
// has the limits of a node's console; a new connection beyond them ends the oldest. One loop.
#pragma once

#include <expected>
#include <list>
#include <memory>
#include <string>

#include "edge/edge_session.h"
#include "edge/uplinks.h"
#include "rt/net.h"
#include "rt/scope.h"

namespace moldau::edge {

class EdgeHttp {
 public:
  EdgeHttp(const EdgeProcessor& clients, const Uplinks& uplinks)
      : clients_(&clients), uplinks_(&uplinks), scope_(clients.loop()) {}

  // The error is a sentence for the operator.
  rt::Task<std::expected<void, std::string>> start(rt::Endpoint endpoint);
  rt::Task<> stop();

 private:
  struct Visit {
    rt::ConnectionPtr connection;
    base::Instant began;
  };

  rt::Task<> accept_loop();
  rt::Task<> end_slow_visits();
  rt::Task<> serve(std::list<Visit>::iterator visit);
  [[nodiscard]] std::string respond(std::string_view path) const;
  [[nodiscard]] std::string metrics() const;

  const EdgeProcessor* clients_;
  const Uplinks* uplinks_;
  std::unique_ptr<rt::Listener> listener_;
  std::list<Visit> visits_;  // the oldest first
  rt::Scope scope_;          // last: its frames use the members above
};

}  // namespace moldau::edge
