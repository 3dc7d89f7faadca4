// BrokerWatch notices that a broker's process has died, long before its session would expire. It
// keeps an idle connection to each unfenced broker's listener: when the process dies, the kernel
// closes that connection and refuses the next one. Standby controllers watch too, so that a new
// active controller knows at once that the broker on the old controller's node is gone.
//
// A refused connection proves nothing if the address never accepted one from this node: it may be
// advertised for clients elsewhere. Nor does it while the broker's heartbeat connection is open: a
// proxy in front of the listener may be restarting. Safety does not depend on any of this: a broker
// that is fenced by mistake is unfenced by its next heartbeat. It lives on loop 0.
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
    // The name of the listener to connect to. For a broker that has no listener of this name, its
    // first listener is used.
    std::string listener;
    // Is called when a broker's process seems to have died. for_each_dead() then reports which.
    std::function<void()> on_death;
  };

  BrokerWatch(rt::Loop& loop, Options options);

  // Watches the brokers that are unfenced in this image, and no others.
  void follow(const metadata::Image& image);
  using OpenFlag = std::shared_ptr<const std::atomic<bool>>;
  void set_heartbeat_connection(base::BrokerId broker, OpenFlag open);
  // Calls `visit` for each broker whose listener has refused a connection at or after `since`, and
  // that has no open heartbeat connection.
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
  rt::Scope scope_;  // This member is last, because its tasks use the members above.
};

}  // namespace moldau::broker
