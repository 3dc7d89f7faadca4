#include "apis/api_context.h"

#include <algorithm>

#include "apis/api.h"
#include "apis/broker_services.h"
#include "apis/response_sizes.h"
#include "apis/served_apis.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

// Lines in half a minute about what admin requests change.
constexpr std::uint32_t kAdminLinesMax = 100;
// Of these, about deleted records.
constexpr std::uint32_t kPurgeLinesMax = 10;
constexpr base::Duration kAclsWaitMax = std::chrono::seconds(5);
constexpr base::Duration kAclsLook = std::chrono::milliseconds(10);

// Nodes have to form a quorum before anybody has the ACLs.
bool is_served_early(const RequestContext& context, const StandardAuthorizer& acls,
                     const config::AccessSettings& access) {
  const wire::ApiKey key = context.api_key;
  if (key == wire::ApiKey::kApiVersions || key == wire::ApiKey::kSaslHandshake ||
      key == wire::ApiKey::kSaslAuthenticate) {
    return true;
  }
  return acls.is_super_user(context.principal) &&
         std::ranges::count(access.early_listeners, context.listener->name) > 0;
}

}  // namespace

ApiContext::ApiContext(BrokerServices& broker, rt::Loop& loop, const SharedNetwork& network,
                       ReplicaManager* replicas, GroupHost* groups, TransactionHost* transactions)
    : Processor(loop, network),
      broker_(&broker),
      apis_(&broker.apis()),
      replicas_(replicas),
      groups_(groups),
      transactions_(transactions),
      admin_log_{{loop, "admin", kAdminLinesMax}, &audit(), AuditKind::kChange},
      purge_log_{{loop, "admin", kPurgeLinesMax}, &audit(), AuditKind::kDeletion} {
  if (network.config->access.acls) acls_.emplace(broker, loop, audit());
}

const Authorizer& ApiContext::authorizer() const {
  return acls_ ? *acls_ : broker_->authorizer_without_acls();
}

std::optional<ServedApi> ApiContext::served_api(std::int16_t key, ListenerKind listener) const {
  const Api* api = apis_->find(key, listener);
  if (api == nullptr) return std::nullopt;
  const bool administers =
      api->routing == Routing::kController || api->routing == Routing::kNamedNode ||
      api->routing == Routing::kAllNodes || api->key == wire::ApiKey::kDescribeQuorum;
  return ServedApi{.key = api->key,
                   .min_version = api->min_version,
                   .max_version = api->max_version,
                   .pipelined = api->pipelined,
                   .administers = administers};
}

bool ApiContext::lets_clients_go() const {
  return broker_->shard(0).newer_leaders().lets_clients_go();
}

ResponseEstimate ApiContext::estimate_response(const Request& request) {
  const RequestContext& context = request.context;
  const Api* api = apis_->find(static_cast<std::int16_t>(context.api_key), context.listener->kind);
  if (api == nullptr || api->response_bytes == nullptr) return {};
  const std::size_t bytes = api->response_bytes(*this, request);
  return {.bytes = bytes <= kUnchargedBytesMax ? 0 : bytes, .awaits_nodes = api->awaits_nodes};
}

[[clang::coro_wrapper]] rt::Task<Answer> ApiContext::serve_request(Request request) {
  if (acls_ && !broker_->acls_loaded() &&
      !is_served_early(request.context, *acls_, broker_->config().access)) [[unlikely]] {
    return serve_with_acls(std::move(request));
  }
  const Serve& handler = apis_->handler_of(request.context);
  return handler(*this, std::move(request));
}

// A denial would be final for the client, and an Apache Kafka node would exit on it.
rt::Task<Answer> ApiContext::serve_with_acls(Request request) {
  const RequestContext& context = request.context;
  const base::Instant deadline = loop().now() + kAclsWaitMax;
  while (!broker_->acls_loaded()) {
    if (loop().now() < deadline && co_await rt::sleep_for(loop(), kAclsLook, context.peer_gone)) {
      continue;
    }
    peer_log().write(base::LogLevel::kWarn,
                     "closing the connection from {peer}: until the metadata quorum has delivered "
                     "the ACLs, only super.users are served, and only on early.start.listeners; "
                     "if {principal} is a node of this cluster, add it to super.users",
                     {context.peer.to_string(), context.principal.to_string()});
    co_return Answer{.frame = std::nullopt, .close = true};
  }
  co_return co_await serve_request(std::move(request));
}

}  // namespace moldau::broker
