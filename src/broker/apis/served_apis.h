// ApiTable holds the rows of one node: the broker's own, and those that its features add. It is
// filled before the node starts, and read by all loops from then on.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "apis/api.h"
#include "apis/serve.h"

namespace moldau::broker {

class ApiTable {
 public:
  // Begins with core_apis().
  ApiTable();

  // The key must be free.
  void add(const Api& api);
  // Requests of an API that has a row go to `handler` instead when they carry this client id.
  void divert(wire::ApiKey key, std::string client_id, Serve handler);

  // Sorted by key, so Moldau's own APIs (wire/own_apis.h) come last.
  [[nodiscard]] std::span<const Api> all() const { return rows_; }
  [[nodiscard]] std::span<const Api> of_kafka() const;
  // Null when the listener does not serve the key.
  [[nodiscard]] const Api* find(std::int16_t key, ListenerKind listener) const;
  // The request's listener must serve its key.
  [[nodiscard]] const Serve& handler_of(const RequestContext& context) const;

 private:
  struct Diversion {
    wire::ApiKey key;
    std::string client_id;
    Serve handler;
  };

  std::vector<Api> rows_;
  std::vector<Diversion> diversions_;
};

// The rows of a node without features, by key. In api_table.cc.
[[nodiscard]] std::span<const Api> core_apis();

// A row for all stable versions.
template <class Message>
constexpr Api row(Serve on_broker, Serve on_controller) {
  return {.key = Message::kApiKey,
          .min_version = Message::kMinVersion,
          .max_version = Message::kStableVersion,
          .on_broker = on_broker,
          .on_controller = on_controller};
}

// Says who serves the row's requests on a listener with moldau.routing=any.
constexpr Api routed(Routing routing, Api api) {
  api.routing = routing;
  return api;
}

constexpr Api per_entry(std::size_t bytes, Api api) {
  api.entry_bytes = bytes;
  return api;
}

// For a request that has a long pattern before a long list.
constexpr Api copying_no_names(Api api) {
  api.copies_names = false;
  return api;
}

constexpr Api awaiting_group(Api api) {
  api.awaits_group = true;
  return api;
}

// The response holds what this node stores.
constexpr Api listing(ResponseBytes bytes, Api api) {
  api.response_bytes = bytes;
  return api;
}

// The response holds what the handler asks of other nodes.
constexpr Api gathering(ResponseBytes bytes, Api api) {
  api.awaits_nodes = true;
  return listing(bytes, api);
}

template <auto kHandle, class Types = HandlerTypes<decltype(kHandle)>>
constexpr Api by_broker(typename Types::Owner* owner = nullptr) {
  return row<typename Types::Message>(serve<kHandle>(owner), {});
}

// Only nodes are served, and they cannot send their requests in parts.
template <class Message>
constexpr Api controller_only(Serve handler) {
  return per_entry(0, routed(Routing::kRefused, row<Message>({}, handler)));
}

}  // namespace moldau::broker
