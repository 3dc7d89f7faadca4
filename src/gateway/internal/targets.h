// Targets are the streams of one client connection: one to each node that has served a request of
// it. Requests and responses keep their order on each, and nothing is ever sent twice. The loop of
// the connection.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "relay/links.h"
#include "rt/sync.h"
#include "rt/task.h"
#include "server/request_context.h"

namespace moldau::broker {
class ClientConnection;
}

namespace moldau::broker::gateway {

// A connection that cannot reach a node for so long is handed back: another entry may reach it.
inline constexpr base::Duration kUnreachableStay = std::chrono::seconds(3);

struct Reply {
  enum class Outcome : std::uint8_t {
    kServed,
    kNotSent,  // the target cannot have seen the request
    kUnknown,  // the stream has ended, and the target may have served it
  };
  Outcome outcome = Outcome::kServed;
  base::SharedBytes frame;
};

// What a request does when its client no longer waits.
enum class Impatience : std::uint8_t {
  kWait,        // it runs to its end
  kWake,        // the target responds with what it has
  kLeave,       // the stream is closed
  kDropUnsent,  // the same, unless the request is under way already
};

class Targets {
  struct Target {
    Target(rt::Loop& loop, relay::StreamPtr opened) : stream(std::move(opened)), changed(loop) {}
    relay::StreamPtr stream;
    std::uint64_t asked = 0;  // requests with a response
    std::uint64_t responded = 0;
    bool unacknowledged = false;  // it has carried a request without one
    rt::Signal changed;
  };

 public:
  struct Sent {
    base::BrokerId node;
    std::shared_ptr<Target> target;
    std::uint64_t frame = 0;
    std::optional<std::uint64_t> turn;  // among the responses
  };

  Targets(rt::Loop& loop, relay::Links& links, ClientConnection& connection)
      : loop_(&loop), links_(&links), connection_(&connection) {}

  // Queues the frame at once. Each Sent must be given to receive().
  [[nodiscard]] Sent send(base::BrokerId node, const RequestContext& context,
                          const base::ByteChain& frame, bool has_response = true);
  // Without a response it waits until the frame has left.
  rt::Task<Reply> receive(Sent sent, Impatience impatience = Impatience::kWait,
                          rt::StopToken token = {});

  // Why the last stream ended, as a clause.
  [[nodiscard]] const std::string& failure() const { return failure_; }

 private:
  Reply failed(const Sent& sent);

  rt::Loop* loop_;
  relay::Links* links_;
  ClientConnection* connection_;
  std::map<base::BrokerId, std::shared_ptr<Target>> targets_;
  std::map<base::BrokerId, base::Instant> failing_since_;
  std::string failure_;
};

}  // namespace moldau::broker::gateway
