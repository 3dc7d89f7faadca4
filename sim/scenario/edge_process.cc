#include "sim/scenario/edge_process.h"

#include <chrono>
#include <string>
#include <utility>

#include "base/assert.h"
#include "edge/edge.h"
#include "rt/sleep.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/scenario.h"

namespace moldau::sim {

EdgeProcess::EdgeProcess(Servers& servers, Problems& problems, base::Rng rng)
    : servers_(&servers),
      problems_(&problems),
      rng_(rng),
      machine_(&servers.world().add_node({.name = std::string(kEdgeName), .loops = 1})) {
  start();
}

EdgeProcess::~EdgeProcess() {
  if (machine_->alive()) crash();
}

void EdgeProcess::crash() {
  machine_->crash(CrashKind::kProcess);
  scope_.reset();
  edge_.reset();
}

void EdgeProcess::restart() {
  machine_->restart();
  start();
}

void EdgeProcess::start() {
  scope_ = std::make_unique<rt::Scope>(machine_->loop(0));
  scope_->spawn(run());
}

config::Properties EdgeProcess::draw_settings() {
  std::string brokers;
  for (std::size_t i = 0; i < servers_->brokers(); ++i) {
    brokers +=
        (i == 0 ? "" : ",") + servers_->machine(i).name() + ":" + std::to_string(kRoutedPort);
  }
  const std::string port = ":" + std::to_string(kServerPort);
  config::Properties file;
  file.set("listeners", "PLAINTEXT://" + port);
  file.set("advertised.listeners", "PLAINTEXT://" + machine_->name() + port);
  file.set("cluster.bootstrap.servers", brokers);
  file.set("moldau.edge.links", one_of(rng_, {"1", "2", "3"}));
  file.set("moldau.edge.link.clients", one_of(rng_, {"2", "1000"}));
  // A small cache forgets batches while responses that name them are on the way.
  file.set("moldau.edge.cache.bytes", one_of(rng_, {"0", "4096", "65536", "4194304"}));
  return file;
}

rt::Task<> EdgeProcess::run() {
  using namespace std::chrono_literals;
  rt::Loop& loop = machine_->loop(0);
  for (;;) {
    auto settings = edge::edge_settings_of(draw_settings());
    ASSERT(settings.has_value());
    edge_ = std::make_unique<edge::Edge>(loop, std::move(*settings));
    if (const auto started = co_await edge_->start(); !started) {
      problems_->add("the edge cannot start: " + started.error());
    }
    co_await rt::sleep_for(loop, 2s + up_to(rng_, one_of<base::Duration>(rng_, {10s, 1min})));
    co_await edge_->stop();
    edge_.reset();
    loop.mark("edge stopped");
  }
}

}  // namespace moldau::sim
