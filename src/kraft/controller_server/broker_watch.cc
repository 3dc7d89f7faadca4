#include "controller_server/broker_watch.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/backoff.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

// A dying process may still take a connection, so the next tries come soon. A broker that is at its
// limit of connections closes each one, so they become rare.
constexpr base::Duration kWatchPauseMin = std::chrono::milliseconds(2);
constexpr base::Duration kWatchPauseMax = std::chrono::seconds(1);
constexpr base::Duration kWatchConnectTimeout = std::chrono::seconds(2);

}  // namespace

BrokerWatch::BrokerWatch(rt::Loop& loop, Options options)
    : loop_(&loop), options_(std::move(options)), scope_(loop) {}

void BrokerWatch::Watched::end() {
  stop.request_stop();
  if (connection != nullptr) connection->close();
}

std::optional<rt::Endpoint> BrokerWatch::address_of(
    const metadata::BrokerRegistration* broker) const {
  if (broker == nullptr || broker->fenced || broker->id == options_.self) return std::nullopt;
  if (broker->endpoints.empty()) return std::nullopt;
  const metadata::Endpoint* named = broker->endpoint(options_.listener);
  const metadata::Endpoint& endpoint = named == nullptr ? broker->endpoints.front() : *named;
  return rt::Endpoint{.host = endpoint.host, .port = endpoint.port};
}

void BrokerWatch::follow(const metadata::Image& image) {
  if (scope_.stop_requested()) return;
  std::erase_if(watched_, [&](const auto& entry) {
    const auto& [id, watched] = entry;
    const metadata::BrokerRegistration* broker = image.broker(id);
    const bool same = address_of(broker) == watched->address && broker->epoch == watched->epoch;
    if (!same) watched->end();
    return !same;
  });
  for (const auto& [id, broker] : image.brokers()) {
    auto address = address_of(&broker);
    if (!address || watched_.contains(id)) continue;
    auto watched = std::make_shared<Watched>();
    watched->epoch = broker.epoch;
    watched->address = std::move(*address);
    watched_.emplace(id, watched);
    scope_.spawn(watch(std::move(watched)));
  }
}

void BrokerWatch::set_heartbeat_connection(base::BrokerId broker, OpenFlag open) {
  const auto found = watched_.find(broker);
  if (found == watched_.end()) return;
  found->second->heartbeats = std::move(open);
  found->second->refused_at.reset();
}

void BrokerWatch::for_each_dead(
    base::Instant since,
    const std::function<void(base::BrokerId, base::BrokerEpoch)>& visit) const {
  for (const auto& [id, watched] : watched_) {
    if (watched->heartbeats != nullptr && watched->heartbeats->load()) continue;
    if (watched->refused_at >= since) visit(id, watched->epoch);
  }
}

rt::Task<> BrokerWatch::stop() {
  for (const auto& [id, watched] : watched_) watched->end();
  watched_.clear();
  co_await scope_.stop_and_join();
}

rt::Task<> BrokerWatch::watch(std::shared_ptr<Watched> broker) {
  const rt::StopToken token(broker->stop);
  bool reached = false;
  base::Backoff backoff(kWatchPauseMin, kWatchPauseMax);
  while (!token.stop_requested()) {
    auto connected = co_await loop_->net().connect(broker->address, kWatchConnectTimeout, token);
    if (token.stop_requested()) co_return;
    if (connected) {
      if (!std::exchange(reached, true)) backoff.reset();
      const base::Instant opened = loop_->now();
      broker->connection = std::move(*connected);
      std::array<std::byte, 1> nothing{};  // A broker sends only responses.
      static_cast<void>(co_await broker->connection->receive(nothing));
      broker->connection.reset();
      if (loop_->now() - opened >= kWatchPauseMax) backoff.reset();
    } else if (reached && connected.error().code == rt::IoErrorCode::kRefused) {
      broker->refused_at = loop_->now();
      options_.on_death();
    }
    co_await rt::sleep_for(*loop_, backoff.next(), token);
  }
}

}  // namespace moldau::broker
