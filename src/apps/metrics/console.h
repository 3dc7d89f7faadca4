// Console is the node's HTTP side. Its own routes are /metrics in Prometheus' text form (with
// ?names=kafka under the names that dashboards for Kafka know), /healthz (the process answers),
// /readyz (clients are served; if not, what the node is at), /readyz/in-sync (and its replicas have
// caught up since the start) and /v1/whoami; other modules add theirs. It is there before the node
// and ends before it, and knows it only through node/admin.h. Loop 0.
#pragma once

#include <expected>
#include <functional>
#include <string>
#include <vector>

#include "http/http_server.h"
#include "http/route.h"
#include "metrics/metrics_text.h"
#include "metrics/recent_load.h"
#include "node/admin.h"
#include "rt/loop.h"
#include "rt/net.h"
#include "rt/process_stats.h"

namespace moldau::console {

struct ConsoleOptions {
  rt::Endpoint endpoint;
  std::string metric_names = "moldau";  // when a request does not say which: metrics.h
  // Asked off the loop; null: the process tells nothing of itself.
  std::function<rt::ProcessStats()> process = nullptr;
  std::shared_ptr<broker::ListenerTls> tls = nullptr;
  HttpLimits limits = {};
};

class Console {
 public:
  Console(broker::Admin& admin, rt::Loop& loop, ConsoleOptions options);

  // Both before start(). What they refer to outlives stop().
  void add(Route route) { server_.add(std::move(route), false); }
  // Called on loop 0 for each scrape that wants our own names.
  void add_metrics(std::function<void(MetricsText&)> source) {
    sources_.push_back(std::move(source));
  }

  // Listens; the error is a sentence for the operator.
  [[nodiscard]] rt::Task<std::expected<void, std::string>> start();
  [[nodiscard]] rt::Task<> stop() { co_await server_.stop(); }

 private:
  rt::Task<Outcome> metrics(Exchange* exchange);
  rt::Task<Outcome> readiness(Exchange* exchange);
  rt::Task<Outcome> rollout_readiness(Exchange* exchange);

  broker::Admin* admin_;
  rt::Loop* loop_;
  ConsoleOptions options_;
  RecentLoad recent_;
  bool was_in_sync_ = false;
  std::vector<std::function<void(MetricsText&)>> sources_;
  HttpServer server_;
};

}  // namespace moldau::console
