// Server accepts connections of one listener on one loop and keeps them until they end: clients as
// many as Admissions lets in. It closes what has been idle too long, who was silent for longest
// when there are more than the limit, and, when memory is short, who holds it without getting on.
// It lets clients go while the Processor says so. On stop it closes all and waits for what is in
// flight. One Server per listener and loop. One loop.
#pragma once

#include <atomic>
#include <cstddef>
#include <list>
#include <memory>

#include "rt/net.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "server/admissions.h"
#include "server/client_connection.h"
#include "server/paced_log.h"
#include "server/proxy_gate.h"
#include "server/tls_gate.h"

namespace moldau::broker {

class Server {
 public:
  Server(Processor& processor, ListenerInfo listener);

  // Binds; connections wait in the system's queue until serve().
  rt::Task<rt::IoResult<void>> listen();
  // The endpoint that was bound, with the port that the system chose when 0 was asked for.
  [[nodiscard]] const rt::Endpoint& bound() const;
  [[nodiscard]] rt::Loop& loop() const { return scope_.loop(); }
  [[nodiscard]] const ListenerInfo& listener() const { return listener_; }
  // The advertised endpoint may follow from the bound port.
  void set_advertised(rt::Endpoint endpoint) { listener_.advertised = std::move(endpoint); }

  void serve();
  // Nobody comes any more; who is there stays until stop().
  void close_port();
  // The port stays open.
  void close_connections();
  rt::Task<> stop();

  // Which of the node's servers for clients this is, and how many there are. Any loop.
  void set_place(std::size_t place, std::size_t servers) {
    place_.store(place, std::memory_order_relaxed);
    servers_.store(servers, std::memory_order_relaxed);
  }

  [[nodiscard]] std::size_t connections() const { return connections_.size(); }

 private:
  rt::Task<> accept_loop();
  rt::Task<> run_proxied(rt::ConnectionPtr connection);
  // `authority`: the host name that a PROXY header says the client has asked for.
  rt::Task<> run_client(rt::ConnectionPtr connection, std::string authority = {});
  rt::Task<> run_connection(rt::ConnectionPtr connection, Admission admission = {},
                            std::string authority = {});
  void begin_accepted(rt::Task<> connection);
  rt::Task<> run_accepted(rt::Task<> connection);
  rt::Task<> watch();
  void close_excess(base::Instant now);

  Processor* processor_;
  ListenerInfo listener_;
  std::unique_ptr<rt::Listener> acceptor_;
  ProxyGate proxy_gate_;
  TlsGate tls_gate_;
  std::list<ClientConnection> connections_;
  PacedLog log_;  // of accepting
  std::atomic<std::size_t> place_ = 0;
  std::atomic<std::size_t> servers_ = 1;
  std::size_t accepted_ = 0;  // connections in any state
  bool watching_ = false;
  std::size_t admitting_ = 0;
  rt::Signal admitted_;
  std::size_t proxied_ = 0;  // they wait for their header, or to be among the admitting
  rt::Signal proxied_on_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
