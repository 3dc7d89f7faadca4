// Targets are the streams of one client connection: one to each node that has served a request of
// it. Requests and responses keep their order on each, and nothing is ever sent twice. The loop of
// the connection.
#pragma once

#include <chrono>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "rt/sync.h"
#include "rt/task.h"
#include "server/processor.h"
#include "server/request_context.h"
#include "tunnel/tunnels.h"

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
    Target(rt::Loop& loop, tunnel::StreamPtr opened) : stream(std::move(opened)), changed(loop) {}
    tunnel::StreamPtr stream;
    std::uint64_t asked = 0;  // requests with a response
    std::uint64_t responded = 0;
    // The first response that nobody reads. No later one can be read then.
    std::uint64_t unread = std::numeric_limits<std::uint64_t>::max();
    bool unacknowledged = false;  // it has carried a request without one
    rt::Signal changed;
  };

 public:
  // A request that drops one without receive() must close its connection: the requests behind it
  // on that stream end with kUnknown.
  class Sent {
   public:
    Sent(base::BrokerId node, std::shared_ptr<Target> target, std::uint64_t frame)
        : node_(node), target_(std::move(target)), frame_(frame) {}
    Sent(Sent&&) = default;
    Sent& operator=(Sent&&) = delete;
    ~Sent();

   private:
    friend class Targets;
    base::BrokerId node_;
    std::shared_ptr<Target> target_;
    std::uint64_t frame_;
    std::optional<std::uint64_t> turn_;  // among the responses
  };

  Targets(Processor& processor, tunnel::Tunnels& tunnels, ClientConnection& connection)
      : processor_(&processor),
        loop_(&processor.loop()),
        tunnels_(&tunnels),
        connection_(&connection) {}

  // Queues the frame at once.
  [[nodiscard]] Sent send(base::BrokerId node, const RequestContext& context,
                          const base::ByteChain& frame, bool has_response = true);
  // Without a response it waits until the frame has left.
  rt::Task<Reply> receive(Sent sent, Impatience impatience = Impatience::kWait,
                          rt::StopToken token = {});

  // Ends the stream to that node once its requests have left. Their responses are not read.
  void finish(base::BrokerId node);

  // Why the last stream ended, as a clause.
  [[nodiscard]] const std::string& failure() const { return failure_; }

 private:
  Reply failed(const Sent& sent);

  Processor* processor_;
  rt::Loop* loop_;
  tunnel::Tunnels* tunnels_;
  ClientConnection* connection_;
  std::map<base::BrokerId, std::shared_ptr<Target>> targets_;
  std::map<base::BrokerId, base::Instant> failing_since_;
  std::string failure_;
};

}  // namespace moldau::broker::gateway
