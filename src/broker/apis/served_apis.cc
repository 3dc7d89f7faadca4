// Adding rows to a node's API table, and finding them.
#include "apis/served_apis.h"

#include <algorithm>
#include <utility>

#include "wire/own_apis.h"

namespace moldau::broker {
namespace {

auto first_row_from(const std::vector<Api>& rows, std::int16_t key) {
  return std::ranges::lower_bound(
      rows, key, {}, [](const Api& api) { return static_cast<std::int16_t>(api.key); });
}

}  // namespace

ApiTable::ApiTable() {
  for (const Api& api : core_apis()) add(api);
}

void ApiTable::add(const Api& api) {
  const auto next = first_row_from(rows_, static_cast<std::int16_t>(api.key));
  ASSERT(next == rows_.end() || next->key != api.key);
  rows_.insert(next, api);
}

void ApiTable::divert(wire::ApiKey key, std::string client_id, Serve handler) {
  diversions_.push_back({.key = key, .client_id = std::move(client_id), .handler = handler});
}

std::span<const Api> ApiTable::of_kafka() const {
  return {rows_.begin(), first_row_from(rows_, wire::kOwnApiKeyMin)};
}

const Api* ApiTable::find(std::int16_t key, ListenerKind listener) const {
  const auto found = first_row_from(rows_, key);
  if (found == rows_.end() || static_cast<std::int16_t>(found->key) != key) return nullptr;
  return found->on(listener) ? &*found : nullptr;
}

const Serve& ApiTable::handler_of(const RequestContext& context) const {
  for (const Diversion& diversion : diversions_) {
    if (diversion.key == context.api_key && diversion.client_id == context.client_id) [[unlikely]] {
      return diversion.handler;
    }
  }
  const Api* api = find(static_cast<std::int16_t>(context.api_key), context.listener->kind);
  ASSERT(api != nullptr);
  return api->on(context.listener->kind);
}

}  // namespace moldau::broker
