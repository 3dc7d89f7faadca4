// A balancer that is turned to another cluster keeps its open connections. So a producer that keeps
// failing here, because its topics have another writer, is handed back. The loop of the connection.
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

// Clients wait longer and longer before they connect again, if they have to do so often.
inline constexpr base::Duration kMovedTopicStay = std::chrono::seconds(2);

class MovedTopics {
 public:
  MovedTopics(ApiContext& shard, ClientConnection& connection)
      : shard_(&shard), connection_(&connection) {}

  void tried_to_write(const base::TopicName& topic);
  // A request for a transaction coordinator, whose connection may carry no batch.
  void look_at(const Request& request);

 private:
  // True once for each kMovedTopicStay of trouble.
  bool has_stayed();

  ApiContext* shard_;
  ClientConnection* connection_;
  std::optional<base::Instant> troubled_since_;
};

}  // namespace moldau::broker::gateway
