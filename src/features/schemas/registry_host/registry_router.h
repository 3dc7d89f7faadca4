// RegistryRouter brings a call to the leader of _schemas, on this node or another, and asks again
// while there is none. It creates the topic for the first change. One for each loop.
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

// Long enough for the election after a broker has died.
inline constexpr base::Duration kRegistryPatience = std::chrono::seconds(10);
inline constexpr std::int16_t kSchemasReplicasMax = 3;

class RegistryRouter {
 public:
  explicit RegistryRouter(ApiContext& shard)
      : shard_(&shard), heavy_turns_(shard.loop(), kForwardedMax, 2) {}

  // Begins no attempt after the deadline. The fate is kUnknown if that of any attempt was, unless
  // a later one has committed the change.
  rt::Task<RegistryReply> ask(const RegistryQuestion* question, base::Instant deadline);
  // One attempt, and only if this node leads.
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
  rt::Turns heavy_turns_;  // the leader serves one connection in order
  rt::StopSource stop_;
  // Made at first use. Apart, so that slow calls hold up neither transactions nor reads by id.
  std::unique_ptr<BrokerChannels> light_;
  std::unique_ptr<BrokerChannels> heavy_;
};

}  // namespace moldau::broker
