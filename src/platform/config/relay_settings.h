// The settings for what stands between a listener and its clients: a load balancer that sends PROXY
// headers, or edges, the Moldau processes that relay clients to a cluster. Values; any loop.
#pragma once

#include <string>
#include <vector>

namespace moldau::config {

struct RelaySettings {
  bool proxy_required = false;
  // the addresses and networks that may send PROXY headers, as written
  std::vector<std::string> proxy_trusted;
  std::vector<std::string> edges;  // the principals that may connect as an edge

  friend bool operator==(const RelaySettings&, const RelaySettings&) = default;
};

}  // namespace moldau::config
