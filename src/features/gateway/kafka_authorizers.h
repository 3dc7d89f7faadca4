// KafkaAuthorizers knows which brokers of Apache Kafka have no authorizer. The metadata does not
// tell: Ranger or OPA keep their rules elsewhere. So it asks each broker, once for each
// registration. One for each loop, used only there.
#pragma once

#include <cstdint>
#include <map>

#include "base/ids.h"
#include "peers/broker_channels.h"
#include "rt/scope.h"
#include "rt/task.h"

namespace moldau::broker {

class KafkaAuthorizers {
 public:
  enum class Verdict : std::uint8_t { kUnknown, kNone, kPresent };

  KafkaAuthorizers(rt::Loop& loop, BrokerChannels& brokers) : brokers_(&brokers), scope_(loop) {}

  // What that broker has responded. The first call for a registration begins to ask.
  Verdict look_up(const Peer& broker);
  // After the BrokerChannels have stopped.
  rt::Task<> stop() { co_await scope_.stop_and_join(); }

 private:
  struct Asked {
    Peer broker;
    Verdict verdict = Verdict::kUnknown;
  };

  rt::Task<> ask(Peer broker);

  BrokerChannels* brokers_;
  std::map<base::BrokerId, Asked> asked_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
