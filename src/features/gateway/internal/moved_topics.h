// A load balancer that is redirected to another cluster keeps its open connections. So when a
// producer keeps failing here because another cluster now writes its topics, MovedTopics closes the
// connection, and the producer connects through the load balancer again. Runs on the loop of the
// connection.
#pragma once

#include <chrono>
#include <optional>

#include "base/time.h"
#include "metadata/image.h"
#include "server/request.h"

namespace moldau::broker {
class ApiContext;
class ClientConnection;
}  // namespace moldau::broker

namespace moldau::broker::gateway {

// How long a producer may keep failing before its connection is closed. Closing at once would make
// clients back off longer and longer before they reconnect.
inline constexpr base::Duration kMovedTopicStay = std::chrono::seconds(2);

class MovedTopics {
 public:
  MovedTopics(ApiContext& shard, ClientConnection& connection)
      : shard_(&shard), connection_(&connection) {}

  void tried_to_write(const base::TopicName& topic);
  // Inspects a request for a transaction coordinator. Such a connection may carry no Produce
  // request, so tried_to_write() alone would miss it.
  void look_at(const Request& request);

 private:
  // Notes a failure. Returns true, and starts over, once failures have lasted for kMovedTopicStay.
  bool has_stayed();

  ApiContext* shard_;
  ClientConnection* connection_;
  std::optional<base::Instant> troubled_since_;
};

}  // namespace moldau::broker::gateway
