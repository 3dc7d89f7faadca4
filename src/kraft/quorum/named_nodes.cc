#include "quorum/named_nodes.h"

#include <algorithm>
#include <set>
#include <utility>

namespace moldau::broker {
namespace {

bool listens_everywhere(const std::string& host) {
  return host.empty() || host == "0.0.0.0" || host == "::";
}

// The name and the numeric addresses that it stands for.
rt::Task<std::set<std::string>> spellings_of(rt::Loop* loop, std::string host) {
  std::set<std::string> spellings{host};
  if (const auto resolved = co_await loop->net().resolve({.host = host, .port = 0})) {
    for (const rt::Endpoint& each : *resolved) spellings.insert(each.host);
  }
  co_return spellings;
}

bool depends_on_dns(const std::string& host) {
  const bool numeric = host.contains(':') || host.find_first_not_of("0123456789.") == host.npos;
  return !numeric && host != "localhost";
}

// Several names that all resolve to this machine are more likely stale DNS entries than aliases.
// A node that believed them would found a second cluster, or refuse to start on an empty disk.
std::vector<NamedNode> doubtful_aliases(const config::BrokerConfig& config,
                                        std::vector<NamedNode> own) {
  std::erase_if(own, [](const NamedNode& node) { return !depends_on_dns(node.address.host); });
  if (own.size() < 2) return {};
  for (const auto* listeners :
       {&config.network.controller_listeners, &config.network.advertised_controller_listeners}) {
    for (const config::Listener& listener : *listeners) {
      if (listener.port == 0) return {};
      std::erase_if(own, [&](const NamedNode& node) { return node.address.host == listener.host; });
    }
  }
  return own;
}

}  // namespace

std::string NamedNode::to_string() const {
  return (id ? "node " + std::to_string(id->value()) + " at " : "") + address.to_string();
}

rt::Task<bool> is_own_address(rt::Loop* loop, const config::BrokerConfig* config,
                              rt::Endpoint address) {
  std::set<std::string> own;
  for (const auto* listeners :
       {&config->network.controller_listeners, &config->network.advertised_controller_listeners}) {
    for (const config::Listener& listener : *listeners) {
      // Nobody can write down a port that the system picks: such a node is alone.
      if (listener.port == 0) co_return true;
      if (listener.port != address.port) continue;
      if (listens_everywhere(listener.host)) {
        own.insert({"localhost", "127.0.0.1", "::1", loop->net().host_name()});
      } else {
        own.insert(listener.host);
      }
    }
  }
  if (own.empty() || own.contains(address.host)) co_return !own.empty();
  const std::set<std::string> theirs = co_await spellings_of(loop, address.host);
  for (const std::string& host : own) {
    for (const std::string& spelling : co_await spellings_of(loop, host)) {
      if (theirs.contains(spelling)) co_return true;
    }
  }
  co_return false;
}

rt::Task<std::vector<NamedNode>> other_named_nodes(rt::Loop* loop,
                                                   const config::BrokerConfig* config) {
  std::vector<NamedNode> others;
  std::vector<NamedNode> own;
  std::vector<rt::Endpoint> seen;
  for (const config::Voter& voter : config->quorum.voters) {
    seen.push_back({.host = voter.address.host, .port = voter.address.port});
    if (voter.id != config->node_id) others.push_back({.id = voter.id, .address = seen.back()});
  }
  for (const config::HostPort& server : config->quorum.bootstrap_servers) {
    const rt::Endpoint address{.host = server.host, .port = server.port};
    if (std::ranges::count(seen, address) != 0) continue;
    seen.push_back(address);
    const bool is_own = co_await is_own_address(loop, config, address);
    (is_own ? own : others).push_back({.id = std::nullopt, .address = address});
  }
  if (others.empty()) co_return doubtful_aliases(*config, std::move(own));
  co_return others;
}

}  // namespace moldau::broker
