#include "server/server.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>
#include <vector>

#include "base/result.h"
#include "rt/sleep.h"
#include "server/listener_tls.h"
#include "server/processor.h"

namespace moldau::broker {
namespace {

using namespace std::chrono_literals;

// After a failed accept (no descriptors left, mostly) the loop waits before it tries again.
constexpr base::Duration kAcceptRetryDelay = 100ms;
constexpr base::Duration kLookPause = 1s;
// Connections of a loop that wait for their admission at a time: most often for microseconds.
constexpr std::size_t kAdmittingMax = 16;

}  // namespace

Server::Server(Processor& processor, ListenerInfo listener)
    : processor_(&processor),
      listener_(std::move(listener)),
      proxy_gate_(processor, listener_),
      tls_gate_(processor, listener_),
      log_(processor.loop(), "network", 1),
      admitted_(processor.loop()),
      proxied_on_(processor.loop()),
      scope_(processor.loop()) {}

rt::Task<rt::IoResult<void>> Server::listen() {
  acceptor_ = CO_TRY(co_await processor_->loop().net().listen(listener_.bind));
  listener_.bind.port = acceptor_->local().port;
  processor_->listener_stats().try_emplace(listener_.name);
  co_return {};
}

const rt::Endpoint& Server::bound() const { return listener_.bind; }

void Server::serve() { scope_.spawn(accept_loop()); }

void Server::close_port() {
  if (acceptor_ != nullptr) acceptor_->close();
}

void Server::close_connections() {
  for (ClientConnection& connection : connections_) connection.close();
}

rt::Task<> Server::stop() {
  close_port();
  proxy_gate_.close();
  tls_gate_.close();
  close_connections();
  co_await scope_.stop_and_join();
}

rt::Task<> Server::accept_loop() {
  while (!scope_.stop_requested()) {
    if (tls_gate_.is_full()) co_await tls_gate_.wait_for_room(scope_.token());
    auto connection = co_await acceptor_->accept(scope_.token());
    if (!connection) {
      const bool closed = connection.error().code == rt::IoErrorCode::kStopped;
      if (closed || scope_.stop_requested()) co_return;
      if (connection.error().code == rt::IoErrorCode::kTooManyFiles)
        processor_->note_no_descriptor();
      log_.write(base::LogLevel::kWarn,
                 "cannot accept on listener {}: {}; trying again every 100 ms",
                 {listener_.name, connection.error().to_string()});
      co_await rt::sleep_for(processor_->loop(), kAcceptRetryDelay, scope_.token());
      continue;
    }
    // Controllers and brokers of the cluster have their own listener: clients cannot crowd them
    // out.
    if (listener_.kind != ListenerKind::kBroker) {
      begin_accepted(run_connection(std::move(*connection)));
      continue;
    }
    if (listener_.relay.proxy_required) {
      ++proxied_;
      begin_accepted(run_proxied(std::move(*connection)));
      while (proxied_ == kProxyWaitsMax && !scope_.stop_requested()) {
        co_await proxied_on_.wait(scope_.token());
      }
      continue;
    }
    // Who comes after them waits, too, in the system's queue.
    while (admitting_ == kAdmittingMax && !scope_.stop_requested()) {
      co_await admitted_.wait(scope_.token());
    }
    ++admitting_;
    begin_accepted(run_client(std::move(*connection)));
  }
}

// A loop without connections needs no timer.
void Server::begin_accepted(rt::Task<> connection) {
  ++accepted_;
  scope_.spawn(run_accepted(std::move(connection)));
  if (!std::exchange(watching_, true)) scope_.spawn(watch());
}

rt::Task<> Server::run_accepted(rt::Task<> connection) {
  // The connections of clients count from their admission.
  const bool counts = listener_.kind == ListenerKind::kController;
  if (counts) ++processor_->listener_stats()[listener_.name].accepted;
  co_await std::move(connection);
  if (counts) ++processor_->listener_stats()[listener_.name].closed;
  --accepted_;
}

rt::Task<> Server::run_proxied(rt::ConnectionPtr connection) {
  ProxyGate::Passed passed = co_await proxy_gate_.pass(std::move(connection));
  while (passed.connection != nullptr && admitting_ == kAdmittingMax && !scope_.stop_requested()) {
    co_await admitted_.wait(scope_.token());
  }
  --proxied_;
  proxied_on_.notify_one();
  if (passed.connection == nullptr) co_return;
  ++admitting_;
  co_await run_client(std::move(passed.connection), std::move(passed.authority));
}

rt::Task<> Server::run_client(rt::ConnectionPtr connection, std::string authority) {
  const Arrival arrival{.listener = listener_.name, .address = connection->peer().host};
  const Admission admission = co_await processor_->admit(arrival);
  --admitting_;
  admitted_.notify_one();
  const bool over = admission.pause.count() > 0 &&
                    !co_await rt::sleep_for(processor_->loop(), admission.pause, scope_.token());
  if (over || admission.refused) {
    connection->close();
  } else {
    co_await run_connection(std::move(connection), admission, std::move(authority));
  }
  co_await processor_->leave(arrival);
}

rt::Task<> Server::run_connection(rt::ConnectionPtr connection, Admission admission,
                                  std::string authority) {
  Seat seat;
  if (!processor_->take_seat(seat, &listener_, connection->peer())) co_return connection->close();
  processor_->share_seat(seat, admission, acceptor_->descriptors(), connection->peer());
  const bool early =
      listener_.tls != nullptr && listener_.tls->start == ListenerTls::Start::kProvisional;
  if (listener_.tls != nullptr) {
    connection = co_await tls_gate_.pass(std::move(connection), seat.lost());
    if (connection == nullptr) co_return;
  }
  connections_.emplace_front(*processor_, listener_, std::move(connection));
  const auto here = connections_.begin();
  if (early) here->mark_early();
  here->set_authority(std::move(authority));
  here->set_seat(seat);
  if (scope_.stop_requested()) here->close();
  co_await here->run();
  connections_.erase(here);
}

// As in Kafka it counts when bytes last moved, not whether a request is in progress: a peer that
// does not take its answer, or vanished, has no claim on its place.
rt::Task<> Server::watch() {
  const base::Duration idle_max = processor_->limits().idle_max;
  const bool never = idle_max.count() < 0;
  while (accepted_ > 0 && co_await rt::sleep_for(processor_->loop(), kLookPause, scope_.token())) {
    const base::Instant now = processor_->loop().now();
    proxy_gate_.end_slow_headers(now);
    tls_gate_.end_slow_handshakes(now);
    // To close one gives back only what it holds itself: frames or answers.
    const bool frames_wait = processor_->frames_contended();
    const bool answers_wait = processor_->answer_budget().contended();
    const bool lets_go = listener_.kind == ListenerKind::kBroker && processor_->lets_clients_go();
    for (ClientConnection& connection : connections_) {
      const ClientConnection::Look seen = connection.look(now);
      if ((frames_wait && seen.stalls_in_frame) || (answers_wait && seen.stalls_in_answer)) {
        processor_->peer_log().write(
            base::LogLevel::kWarn,
            "closing the connection from {} on listener {}: it holds memory "
            "that others wait for, and does not get on",
            {connection.peer().to_string(), listener_.name});
        connection.close();
      } else if (seen.keeps_spare_seat) {
        processor_->tell_no_seat(connection.peer());
        connection.close();
      } else if (!never && seen.idle > idle_max) {
        connection.close();
      } else if (lets_go) {
        connection.let_go(now);
      }
    }
    if (listener_.kind == ListenerKind::kBroker) close_excess(now);
  }
  watching_ = false;
}

// max.connections was lowered. Each server closes its share. Which of them close one more changes
// from look to look, for some may have none.
void Server::close_excess(base::Instant now) {
  const auto excess = static_cast<std::size_t>(processor_->admissions().excess());
  if (excess == 0) return;
  std::vector<std::pair<base::Duration, ClientConnection*>> silent;
  for (ClientConnection& connection : connections_) {
    silent.emplace_back(connection.look(now).idle, &connection);
  }
  const std::size_t servers = servers_.load(std::memory_order_relaxed);
  const std::size_t place = place_.load(std::memory_order_relaxed) +
                            static_cast<std::size_t>(now.since_start / kLookPause);
  const std::size_t share = excess / servers + (place % servers < excess % servers ? 1 : 0);
  const std::size_t count = std::min(share, silent.size());
  std::ranges::partial_sort(silent, silent.begin() + static_cast<std::ptrdiff_t>(count),
                            std::greater(), [](const auto& each) { return each.first; });
  for (std::size_t i = 0; i < count; ++i) silent[i].second->close();
}

}  // namespace moldau::broker
