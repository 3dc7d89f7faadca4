#include "server/listeners.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/result.h"
#include "rt/call.h"
#include "rt/sleep.h"
#include "server/processor.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

// From when a port is closed until its connections are.
constexpr base::Duration kLastAnswersTime = 1s;

rt::Task<rt::IoResult<void>> listen_here(Server& server) { co_return co_await server.listen(); }

rt::Task<> serve_here(Server& server) {
  server.serve();
  co_return;
}

rt::Task<> close_port_here(Server& server) {
  server.close_port();
  co_return;
}

rt::Task<> disconnect_here(Server* server) {
  server->close_connections();
  co_return;
}

rt::Task<> stop_here(Server& server) { co_await server.stop(); }

}  // namespace

Listeners::Listeners(rt::Loop& loop, const std::vector<Processor*>& processors,
                     ListenerSecurity& security)
    : loop_(&loop),
      processors_(&processors),
      security_(&security),
      changing_(loop),
      closing_(loop) {}

rt::Task<std::expected<void, std::string>> Listeners::open(Settings listeners, Settings advertised,
                                                           ListenerKind kind) {
  for (const config::Listener& listener : listeners) {
    CO_TRY(co_await open_one(listener, advertised, kind));
  }
  co_return {};
}

rt::Task<std::expected<void, std::string>> Listeners::open_one(config::Listener listener,
                                                               Settings advertised,
                                                               ListenerKind kind) {
  const auto told = std::ranges::find(advertised, listener.name, &config::Listener::name);
  ListenerInfo info{.name = listener.name,
                    .kind = kind,
                    .bind = {.host = listener.host, .port = listener.port},
                    .advertised = {}};
  info.routed = listener.routing.routed;
  info.view = listener.routing.view;
  info.hides_topic_ids_from = listener.routing.hides_topic_ids_from;
  info.protocol = listener.protocol;
  CO_TRY(co_await security_->secure(&info));
  info.relay = listener.relay;
  CO_TRY(trusted_balancers(info));
  Open opened{.asked = listener, .servers = {}};
  for (const auto& processor : *processors_) {
    auto server = std::make_unique<Server>(*processor, info);
    const auto listening = co_await rt::call(*loop_, processor->loop(), listen_here(*server));
    if (!listening) {
      for (const auto& other : opened.servers) {
        co_await rt::call(*loop_, other->loop(), stop_here(*other));
      }
      co_return std::unexpected("cannot listen on " + info.bind.to_string() + " for listener " +
                                listener.name + ": " + listening.error().to_string() +
                                "; choose another port in listeners, or stop what uses it");
    }
    info.bind.port = server->bound().port;
    rt::Endpoint reach = info.bind;
    if (told != advertised.end()) reach = {.host = told->host, .port = told->port};
    if (reach.host.empty()) reach.host = loop_->net().host_name();
    if (reach.port == 0) reach.port = info.bind.port;
    server->set_advertised(std::move(reach));
    opened.servers.push_back(std::move(server));
  }
  open_.push_back(std::move(opened));
  share_out();
  co_return {};
}

rt::Task<> Listeners::serve(ListenerKind kind) {
  for (const Open& open : open_) {
    if (open.info().kind != kind) continue;
    for (const auto& server : open.servers) {
      co_await rt::call(*loop_, server->loop(), serve_here(*server));
    }
  }
}

rt::Task<> Listeners::stop(ListenerKind kind) {
  const auto guard = co_await changing_.lock();
  stopped_ = true;
  for (const Open& open : open_) {
    if (open.info().kind != kind) continue;
    for (const auto& server : open.servers) {
      co_await rt::call(*loop_, server->loop(), stop_here(*server));
    }
  }
  co_await closing_.stop_and_join();
}

bool Listeners::has_routed() const {
  return std::ranges::any_of(open_, [](const Open& open) { return open.info().routed; });
}

rt::Task<> Listeners::close_routed_ports() {
  const auto guard = co_await changing_.lock();
  for (const Open& open : open_) {
    if (!open.info().routed) continue;
    for (const auto& server : open.servers) {
      co_await rt::call(*loop_, server->loop(), close_port_here(*server));
    }
  }
}

rt::Task<> Listeners::disconnect_clients() {
  const auto guard = co_await changing_.lock();
  for (const Open& open : open_) {
    if (open.info().kind != ListenerKind::kBroker) continue;
    for (const auto& server : open.servers) {
      co_await rt::call(*loop_, server->loop(), disconnect_here(server.get()));
    }
  }
}

rt::Task<> Listeners::follow(Settings listeners, Settings advertised) {
  const auto guard = co_await changing_.lock();
  if (stopped_) co_return;
  // Ports first: a new listener may have that of one that goes.
  for (std::size_t i = open_.size(); i-- > 0;) {
    const bool stays = open_[i].info().kind != ListenerKind::kBroker ||
                       std::ranges::find(listeners, open_[i].asked) != listeners.end();
    if (stays) continue;
    Open gone = std::move(open_[i]);
    open_.erase(open_.begin() + static_cast<std::ptrdiff_t>(i));
    for (const auto& server : gone.servers) {
      co_await rt::call(*loop_, server->loop(), close_port_here(*server));
    }
    LOG_INFO(loop_->log(), "network", "listener {listener} is closed", gone.asked.name);
    for (auto& server : gone.servers)
      closing_.spawn(&Listeners::close_later, this, std::move(server));
  }
  for (const config::Listener& listener : listeners) {
    if (std::ranges::find(open_, listener, &Open::asked) != open_.end()) continue;
    const auto opened = co_await open_one(listener, advertised, ListenerKind::kBroker);
    if (!opened) {
      LOG_ERROR(loop_->log(), "network", "{error}", opened.error());
      continue;
    }
    for (const auto& server : open_.back().servers) {
      co_await rt::call(*loop_, server->loop(), serve_here(*server));
    }
    LOG_INFO(loop_->log(), "network", "listener {listener} is open on {address}", listener.name,
             open_.back().info().bind.to_string());
  }
  share_out();
}

// Requests that wait for what others do keep it for a while.
rt::Task<> Listeners::close_later(std::unique_ptr<Server> server) {
  co_await rt::sleep_for(*loop_, kLastAnswersTime, closing_.token());
  co_await rt::call(*loop_, server->loop(), stop_here(*server));
}

// Connections beyond max.connections are closed by all servers for clients together.
void Listeners::share_out() {
  std::vector<Server*> servers;
  for (const Open& open : open_) {
    if (open.info().kind != ListenerKind::kBroker) continue;
    for (const auto& server : open.servers) servers.push_back(server.get());
  }
  for (std::size_t i = 0; i < servers.size(); ++i) servers[i]->set_place(i, servers.size());
}

bool Listeners::are(const Settings& listeners) const {
  const auto is_open = [&](const config::Listener& listener) {
    return std::ranges::find(open_, listener, &Open::asked) != open_.end();
  };
  const auto for_clients = [](const Open& open) {
    return open.info().kind == ListenerKind::kBroker;
  };
  return static_cast<std::size_t>(std::ranges::count_if(open_, for_clients)) == listeners.size() &&
         std::ranges::all_of(listeners, is_open);
}

const ListenerInfo* Listeners::find(std::string_view name) const {
  for (const Open& open : open_) {
    if (open.asked.name == name) return &open.info();
  }
  return nullptr;
}

std::map<std::string, rt::Endpoint> Listeners::advertised(ListenerKind kind) const {
  std::map<std::string, rt::Endpoint> listeners;
  for (const Open& open : open_) {
    if (open.info().kind == kind) listeners.insert({open.info().name, open.info().advertised});
  }
  return listeners;
}

}  // namespace moldau::broker
