// Who is a node, who may open a link to this one, and for whom its streams may speak.
#include <algorithm>
#include <string>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "server/logins.h"
#include "tunnel/opening.h"

namespace moldau::broker {
namespace {

std::string node_link_refusal(const ApiContext& shard, const RequestContext& asker) {
  const std::string& wanted = shard.broker().config().network.inter_broker_listener;
  if (asker.listener->name != wanted) {
    return "nodes open links on " + wanted + ", which inter.broker.listener.name names";
  }
  if (!shard.authorizer().authorize(asker, Operation::kClusterAction, ResourceType::kCluster,
                                    kClusterResource)) {
    return asker.principal.to_string() + " lacks the permission CLUSTER_ACTION on the cluster";
  }
  return {};
}

std::string edge_link_refusal(const RequestContext& asker) {
  const std::string principal = asker.principal.to_string();
  if (std::ranges::count(asker.listener->relay.edges, principal) > 0) return {};
  return principal + " is not in moldau.edge.principals of listener " + asker.listener->name;
}

}  // namespace

bool ApiContext::may_be_node(const RequestContext& asker) const {
  const ListenerInfo& listener = *asker.listener;
  if (edge_link_refusal(asker).empty()) return true;
  if (listener.kind == ListenerKind::kBroker) {
    if (listener.name != broker_->config().network.inter_broker_listener) return false;
    if (logins().is_nodes_login(listener.name, asker.principal.name)) return true;
    // Without ACLs every user has ClusterAction.
    if (!acls_ && has_sasl(listener.protocol)) return false;
  }
  return authorizer().allows(asker, Operation::kClusterAction, ResourceType::kCluster,
                             kClusterResource);
}

tunnel::Welcome ApiContext::welcome(const RequestContext& asker, const tunnel::Hello& hello) const {
  tunnel::Welcome welcome;
  welcome.refusal = hello.role == tunnel::Role::kNode ? node_link_refusal(*this, asker)
                                                      : edge_link_refusal(asker);
  if (!welcome.refusal.empty()) return welcome;
  welcome.cluster_id = broker_->cluster_id();
  welcome.node = node_id();
  if (!hello.cluster_id.empty() && hello.cluster_id != welcome.cluster_id) {
    welcome.refusal = "it belongs to cluster " + welcome.cluster_id + ", not to the one asked for";
  } else if (hello.node.value() >= 0 && hello.node != welcome.node) {
    welcome.refusal = "it is node " + std::to_string(welcome.node.value()) + ", not node " +
                      std::to_string(hello.node.value()) +
                      "; each node needs an address of its own on the inter-broker listener";
  }
  return welcome;
}

bool ApiContext::may_keep_tunnel(const RequestContext& asker, const tunnel::Hello& hello) const {
  return hello.role == tunnel::Role::kEdge ||
         authorizer().allows(asker, Operation::kClusterAction, ResourceType::kCluster,
                             kClusterResource);
}

std::string ApiContext::stream_refusal(const tunnel::Hello& hello,
                                       const tunnel::Opening& opening) const {
  if (hello.role == tunnel::Role::kNode) {
    const bool routed = opening.hops > 0 && opening.purpose == tunnel::Purpose::kClient;
    return routed ? "" : "a node opens streams only for requests that it has routed";
  }
  if (opening.hops > 0) return "an edge routes no requests";
  const Principal principal{.type = opening.principal_type, .name = opening.principal_name};
  if (acls_ && acls_->is_super_user(principal)) {
    return principal.to_string() + " is in super.users, and an edge may not speak for those";
  }
  return {};
}

}  // namespace moldau::broker
