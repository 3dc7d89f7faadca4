// What stands between a listener and its clients: a load balancer that sends PROXY headers, or
// edges. Values; any loop.
#pragma once

#include <string>
#include <vector>

namespace moldau::config {

struct RelaySettings {
  bool proxy_required = false;
  std::vector<std::string> proxy_trusted;  // addresses and networks, as written
  std::vector<std::string> edges;          // the principals that may open an edge's link

  friend bool operator==(const RelaySettings&, const RelaySettings&) = default;
};

}  // namespace moldau::config
