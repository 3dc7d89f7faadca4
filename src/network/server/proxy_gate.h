// ProxyGate reads the PROXY header of each connection of one Server, before TLS and before any
// limit looks at the address. It tells of those that it refuses. One loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <expected>
#include <list>
#include <string>
#include <vector>

#include "base/time.h"
#include "rt/net.h"
#include "server/proxy_header.h"
#include "server/request_context.h"

namespace moldau::broker {

class Processor;

// Connections of a listener on a loop whose header is read, or that wait for admission after it.
inline constexpr std::size_t kProxyWaitsMax = 1024;
inline constexpr base::Duration kProxyHeaderTimeMax = std::chrono::seconds(5);

// The error is a sentence for the operator.
[[nodiscard]] std::expected<std::vector<Subnet>, std::string> trusted_balancers(
    const ListenerInfo& listener);

class ProxyGate {
 public:
  // Both outlive it.
  ProxyGate(Processor& processor, const ListenerInfo& listener);

  struct Passed {
    rt::ConnectionPtr connection;  // its peer is the client; null when it is refused and closed
    std::string authority;
  };
  [[nodiscard]] rt::Task<Passed> pass(rt::ConnectionPtr connection);
  // About once a second.
  void end_slow_headers(base::Instant now);
  // Ends all waits, also later ones.
  void close();

 private:
  struct Wait {
    rt::Connection* connection = nullptr;
    base::Instant began;
    bool late = false;
  };

  void refuse(const rt::Endpoint& balancer, std::string_view why);

  Processor* processor_;
  const ListenerInfo* listener_;
  std::vector<Subnet> trusted_;
  std::list<Wait> waits_;  // the oldest first
  bool closed_ = false;
};

}  // namespace moldau::broker
