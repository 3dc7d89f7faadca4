// Listeners are the ports of a node: each has a Server on every loop. Those for clients may change
// while the node serves: follow() opens what is new, and closes the port of what is gone at once
// and its connections a moment later, so that the answer to who asked for it still leaves. Loop 0,
// one call of open() to stop() at a time; the lists may be asked for at any moment.
#pragma once

#include <cstddef>
#include <expected>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "config/broker_config.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "rt/task.h"
#include "server/request_context.h"
#include "server/server.h"

namespace moldau::broker {

class Processor;

class ListenerSecurity {
 public:
  // Gives a listener what its protocol needs, before it is bound.
  [[nodiscard]] virtual rt::Task<std::expected<void, std::string>> secure(
      ListenerInfo* listener) = 0;

 protected:
  ~ListenerSecurity() = default;
};

class Listeners {
 public:
  using Settings = std::vector<config::Listener>;

  Listeners(rt::Loop& loop, const std::vector<Processor*>& processors, ListenerSecurity& security);

  // Binds them; connections wait until serve(). The error is a sentence for the operator. Others
  // are told the address of the same name in `advertised`, else the one that is bound.
  rt::Task<std::expected<void, std::string>> open(Settings listeners, Settings advertised,
                                                  ListenerKind kind);
  rt::Task<> serve(ListenerKind kind);
  rt::Task<> stop(ListenerKind kind);
  // Those with moldau.routing=any. Once their ports are closed, a load balancer tries other nodes.
  [[nodiscard]] bool has_routed() const;
  rt::Task<> close_routed_ports();
  // Closes all connections of the broker listeners.
  rt::Task<> disconnect_clients();

  // Makes these the listeners for clients, which are served already. What cannot be opened is told
  // in the log, and tried again with the next change. Nothing happens after stop().
  rt::Task<> follow(Settings listeners, Settings advertised);
  // Whether the listeners for clients are these, in any order.
  [[nodiscard]] bool are(const Settings& listeners) const;

  // Where a listener was bound; null when there is none of that name.
  [[nodiscard]] const ListenerInfo* find(std::string_view name) const;
  // How others reach those of a kind, by name.
  [[nodiscard]] std::map<std::string, rt::Endpoint> advertised(ListenerKind kind) const;
  // The same as registrations have it, in the order of the settings.
  template <class Listener>
  [[nodiscard]] std::vector<Listener> registered(ListenerKind kind) const;

 private:
  struct Open {
    config::Listener asked;
    std::vector<std::unique_ptr<Server>> servers;  // one for each loop

    [[nodiscard]] const ListenerInfo& info() const { return servers.front()->listener(); }
  };

  rt::Task<std::expected<void, std::string>> open_one(config::Listener listener,
                                                      Settings advertised, ListenerKind kind);
  rt::Task<> close_later(std::unique_ptr<Server> server);
  void share_out();

  rt::Loop* loop_;
  const std::vector<Processor*>* processors_;
  ListenerSecurity* security_;
  std::vector<Open> open_;
  bool stopped_ = false;
  rt::Mutex changing_;
  rt::Scope closing_;  // last: its frames use the members above
};

template <class Listener>
std::vector<Listener> Listeners::registered(ListenerKind kind) const {
  std::vector<Listener> listeners;
  for (const Open& open : open_) {
    const ListenerInfo& info = open.info();
    if (info.kind != kind) continue;
    Listener& entry = listeners.emplace_back();
    entry.name = info.name;
    entry.host = info.advertised.host;
    entry.port = info.advertised.port;
    entry.security_protocol = static_cast<std::int16_t>(open.asked.protocol);
  }
  return listeners;
}

}  // namespace moldau::broker
