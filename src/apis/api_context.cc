#include "apis/api_context.h"

#include "apis/api.h"
#include "apis/broker_services.h"

namespace moldau::broker {
namespace {

// Lines in half a minute about what admin requests change.
constexpr std::uint32_t kAdminLinesMax = 100;
// Of these, about deleted records.
constexpr std::uint32_t kPurgeLinesMax = 10;

}  // namespace

ApiContext::ApiContext(BrokerServices& broker, rt::Loop& loop, const SharedNetwork& network,
                       ReplicaManager* replicas, GroupHost* groups)
    : Processor(loop, network),
      broker_(&broker),
      replicas_(replicas),
      groups_(groups),
      admin_log_(loop, "admin", kAdminLinesMax),
      purge_log_(loop, "admin", kPurgeLinesMax) {}

const Authorizer& ApiContext::authorizer() const { return broker_->authorizer(); }

std::optional<ServedApi> ApiContext::served_api(std::int16_t key, ListenerKind listener) const {
  const Api* api = find_api(key, listener);
  if (api == nullptr) return std::nullopt;
  return ServedApi{.key = api->key,
                   .min_version = api->min_version,
                   .max_version = api->max_version,
                   .pipelined = api->pipelined};
}

[[clang::coro_wrapper]] rt::Task<Answer> ApiContext::serve_request(Request request) {
  const ListenerKind listener = request.context.listener->kind;
  const Api* api = find_api(static_cast<std::int16_t>(request.context.api_key), listener);
  return api->on(listener)(*this, std::move(request));
}

}  // namespace moldau::broker
