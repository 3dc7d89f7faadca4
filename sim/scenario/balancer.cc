// Copies bytes between clients and servers.
#include "sim/scenario/balancer.h"

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "rt/sleep.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/scenario.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kBalancerBufferBytes = std::size_t{16} << 10;
constexpr base::Duration kBalancerConnectTime = 100ms;

rt::Task<> copy_until_end(rt::Connection* from, rt::Connection* to, rt::Scope* both) {
  std::vector<std::byte> buffer(kBalancerBufferBytes);
  for (;;) {
    const auto count = co_await from->receive(buffer);
    if (!count || !co_await to->send(base::Bytes(buffer).first(*count))) break;
  }
  both->stop();
}

std::vector<Balancer::Backend> backends_among(const Servers& servers) {
  std::vector<Balancer::Backend> backends;
  for (std::size_t i = 0; i < servers.brokers(); ++i) {
    backends.push_back({.host = servers.machine(i).name(), .process = &servers.process(i)});
  }
  return backends;
}

}  // namespace

Balancer::Balancer(Servers& servers, base::Rng rng)
    : Balancer(servers.world(), [&servers] { return backends_among(servers); }, rng) {}

Balancer::Balancer(Simulation& world, Backends backends, base::Rng rng)
    : backends_(std::move(backends)),
      rng_(rng),
      machine_(&world.add_node({.name = std::string(kBalancerName), .loops = 1})),
      checks_health_(rng_.chance(1, 2)),
      scope_(machine_->loop(0)) {
  scope_.spawn(accept_all());
}

Balancer::~Balancer() {
  if (machine_->alive()) machine_->crash(CrashKind::kProcess);
}

rt::Task<> Balancer::accept_all() {
  auto listener = co_await scope_.loop().net().listen({.host = "", .port = kServerPort});
  ASSERT(listener.has_value());
  for (;;) {
    auto client = co_await (*listener)->accept(scope_.token());
    if (client) {
      scope_.spawn(pass_on(std::move(*client)));
    } else {
      co_await rt::sleep_for(scope_.loop(), kBalancerConnectTime);
    }
  }
}

// One that checks the health of servers takes the next that is ready, if any is.
std::string Balancer::draw_server() {
  const std::vector<Backend> backends = backends_();
  const std::size_t first = rng_.below(backends.size());
  for (std::size_t i = 0; checks_health_ && i < backends.size(); ++i) {
    const auto& [host, process] = backends[(first + i) % backends.size()];
    if (process->serving() && process->broker().unready().empty()) return host;
  }
  return backends[first].host;
}

rt::Task<> Balancer::pass_on(rt::ConnectionPtr client) {
  rt::Loop& loop = scope_.loop();
  const rt::Endpoint address{.host = draw_server(), .port = kRoutedPort};
  auto server = co_await loop.net().connect(address, kBalancerConnectTime, scope_.token());
  if (!server) co_return;
  rt::Scope both(loop);
  both.spawn(copy_until_end(client.get(), server->get(), &both));
  both.spawn(copy_until_end(server->get(), client.get(), &both));
  const base::Duration life = up_to(rng_, one_of<base::Duration>(rng_, {2s, 20s, 2min}));
  if (co_await rt::sleep_for(loop, life, both.token()))
    loop.mark("connection ended by the balancer");
  client->close();
  (*server)->close();
  co_await both.join();
}

}  // namespace moldau::sim
