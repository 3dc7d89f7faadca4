// A View is what one client is told about nodes. Every node id and every address in a response of a
// routed listener goes through it. Values; any loop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "metadata/image.h"
#include "rt/net.h"

namespace moldau::broker::gateway {

// The one node of the single view.
inline constexpr base::BrokerId kVirtualNode{1'000'000'000};

// Whether a client that names itself so in ApiVersions keeps brokers apart that share an address.
[[nodiscard]] bool copes_with_real_view(std::string_view software, std::string_view version);
// Whether such a client survives a replica's id that is not in the list of brokers.
[[nodiscard]] bool bears_unlisted_replicas(std::string_view software, std::string_view version);
// Whether the client id is that of a program which cannot do its work without the list of brokers.
[[nodiscard]] bool needs_real_view(std::string_view client_id);
// Whether it is that of a program which adds up the sizes that it gets from each broker.
[[nodiscard]] bool adds_up_sizes(std::string_view client_id);

class View {
 public:
  View(bool single, const rt::Endpoint& address) : single_(single), address_(&address) {}

  [[nodiscard]] bool is_single() const { return single_; }
  [[nodiscard]] base::BrokerId node(base::BrokerId id) const {
    return single_ && id.value() >= 0 ? kVirtualNode : id;
  }
  template <class Entry>
  void show_address(Entry& entry) const {
    entry.host = address_->host;
    entry.port = address_->port;
  }

  // The leader that a Produce or Fetch response names beside an error, and its entry in the
  // response's endpoints (KIP-951).
  template <class NodeEndpoint>
  void show_hint(const metadata::Image& image, base::BrokerId& leader,
                 std::vector<NodeEndpoint>& endpoints) const {
    leader = node(leader);
    if (leader.value() < 0 || std::ranges::count(endpoints, leader, &NodeEndpoint::node_id) > 0) {
      return;
    }
    NodeEndpoint& endpoint = endpoints.emplace_back();
    endpoint.node_id = leader;
    show_address(endpoint);
    if (const auto* broker = image.broker(leader)) endpoint.rack = broker->rack;
  }

 private:
  bool single_;
  const rt::Endpoint* address_;
};

}  // namespace moldau::broker::gateway
