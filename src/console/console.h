// Console is the node's HTTP side: /metrics in Prometheus' text form (with ?names=kafka under the
// names that dashboards for Kafka know), /healthz (the process
// answers), /readyz (clients are served; if not, what the node is at), /v1/whoami. Admin::admit()
// decides who may use other routes than the health checks. It is there before the node
// and ends before it, and knows it only through node/admin.h. A request is small: one over
// kRequestBytesMax is refused, one that takes longer than kRequestTimeMax is cut off, and at most
// kConnectionsMax connections are open: a new one ends the oldest that has sent no request.
// stop() waits for no peer. Loop 0.
#pragma once

#include <chrono>
#include <cstddef>
#include <expected>
#include <functional>
#include <list>
#include <memory>
#include <string>

#include "base/time.h"
#include "console/recent_load.h"
#include "node/admin.h"
#include "rt/loop.h"
#include "rt/net.h"
#include "rt/process_stats.h"
#include "rt/scope.h"

namespace moldau::console {

inline constexpr std::size_t kRequestBytesMax = 8192;
inline constexpr std::size_t kConnectionsMax = 64;
inline constexpr base::Duration kRequestTimeMax = std::chrono::seconds(5);

struct ConsoleOptions {
  rt::Endpoint endpoint;
  std::string metric_names = "moldau";  // when a request does not say which: metrics.h
  // Asked off the loop; null: the process tells nothing of itself.
  std::function<rt::ProcessStats()> process = nullptr;
  rt::TlsContextRef tls = nullptr;
  // The principal's name for the subject of a client's certificate; empty for none.
  std::function<std::string(const std::string&)> name_of = nullptr;
};

class Console {
 public:
  Console(broker::Admin& admin, rt::Loop& loop, ConsoleOptions options)
      : admin_(&admin), loop_(&loop), options_(std::move(options)), scope_(loop) {}

  // Listens; the error is a sentence for the operator.
  [[nodiscard]] rt::Task<std::expected<void, std::string>> start();
  [[nodiscard]] rt::Task<> stop();

 private:
  rt::Task<> accept_loop();
  rt::Task<> serve(rt::ConnectionPtr connection);
  rt::Task<rt::ConnectionPtr> shake_hands(rt::ConnectionPtr connection);
  rt::Task<> exchange(rt::Connection& connection);
  rt::Task<std::string> respond(std::string target, broker::HttpCaller caller);
  rt::Task<std::string> metrics(std::string names);
  rt::Task<std::string> readiness();

  broker::Admin* admin_;
  rt::Loop* loop_;
  ConsoleOptions options_;
  RecentLoad recent_;
  std::unique_ptr<rt::Listener> listener_;
  std::list<rt::Connection*> silent_;  // their request has not arrived yet; the oldest first
  base::Instant told_of_tls_ = base::kNever;
  rt::Scope scope_;
};

}  // namespace moldau::console
