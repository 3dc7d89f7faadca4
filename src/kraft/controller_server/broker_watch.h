// BrokerWatch notices that a broker's process has died, long before its session would end. It keeps
// an idle connection to each unfenced broker's listener: the kernel closes that with the process,
// and refuses the next one. Standby controllers watch too, so that a new active controller knows at
// once that the old one's broker is gone. An address that never took a connection from here proves
// nothing: it may be advertised for clients elsewhere. Neither does a refusal while the connection
// of the broker's heartbeats is open: a proxy before the listener may be restarting. Safety does
// not rest on any of this: a broker that is fenced by mistake is unfenced by its next heartbeat.
// Lives on loop 0.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "metadata/image.h"
#include "rt/loop.h"
#include "rt/net.h"
#include "rt/scope.h"

namespace moldau::broker {

class BrokerWatch {
 public:
  struct Options {
    base::BrokerId self;
    std::string listener;  // of a broker that has none of this name, the first
    // The broker's process is gone: for_each_dead() names it.
    std::function<void()> on_death;
  };

  BrokerWatch(rt::Loop& loop, Options options);

  // Watches the brokers that are unfenced in this image, and no others.
  void follow(const metadata::Image& image);
  using OpenFlag = std::shared_ptr<const std::atomic<bool>>;
  void set_heartbeat_connection(base::BrokerId broker, OpenFlag open);
  // Those whose listener has refused a connection since then, without a connection for heartbeats.
  void for_each_dead(base::Instant since,
                     const std::function<void(base::BrokerId, base::BrokerEpoch)>& visit) const;
  rt::Task<> stop();

 private:
  struct Watched {
    base::BrokerEpoch epoch;
    rt::Endpoint address;
    rt::StopSource stop;
    rt::ConnectionPtr connection;
    std::optional<base::Instant> refused_at;
    OpenFlag heartbeats;

    void end();
  };

  [[nodiscard]] std::optional<rt::Endpoint> address_of(
      const metadata::BrokerRegistration* broker) const;
  rt::Task<> watch(std::shared_ptr<Watched> broker);

  rt::Loop* loop_;
  Options options_;
  std::map<base::BrokerId, std::shared_ptr<Watched>> watched_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::broker
