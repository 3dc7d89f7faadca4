// RegistryRouter sends a registry call to the leader of _schemas, on this node or another, and
// retries while there is no leader. It creates the topic for the first change. Each loop has one.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>

#include "apis/api_context.h"
#include "peers/broker_channels.h"
#include "registry_host/registry_reply.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "rt/turns.h"

namespace moldau::broker {

// The timeout of a call, which is long enough for the election after a broker has died.
inline constexpr base::Duration kRegistryPatience = std::chrono::seconds(10);
inline constexpr std::int16_t kSchemasReplicasMax = 3;

class RegistryRouter {
 public:
  explicit RegistryRouter(ApiContext& shard)
      : shard_(&shard), heavy_turns_(shard.loop(), kForwardedMax, 2) {}

  // Sends the call and retries it, but starts no attempt after `deadline`. The result is
  // CallStatus::kUnknown if that of any attempt was, unless a later attempt has committed the
  // change.
  rt::Task<RegistryReply> ask(const RegistryQuestion* question, base::Instant deadline);
  // Makes one attempt without forwarding, which succeeds only if this node leads _schemas.
  rt::Task<RegistryReply> ask_here(const RegistryQuestion* question);
  rt::Task<> stop();

 private:
  rt::Task<RegistryReply> attempt(const RegistryQuestion* question);
  rt::Task<RegistryReply> without_topic(const RegistryQuestion* question);
  template <class Request, class Response>
  rt::Task<RegistryReply> forward_to(base::BrokerId leader, const RegistryQuestion* question);
  [[nodiscard]] BrokerChannels& channels_for(const registry::Call& call);

  static constexpr std::size_t kForwardedMax = 64;

  ApiContext* shard_;
  // Queues the heavy calls, because the leader serves one connection's requests in order.
  rt::Turns heavy_turns_;
  rt::StopSource stop_;
  // The connections for light and for heavy calls are created at first use. They are separate, so
  // that slow calls delay neither transactions nor reads by id.
  std::unique_ptr<BrokerChannels> light_;
  std::unique_ptr<BrokerChannels> heavy_;
};

}  // namespace moldau::broker
