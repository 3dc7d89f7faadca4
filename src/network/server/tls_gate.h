// TlsGate takes the connections of one Server through their TLS handshake, names their principal,
// and tells of those that it refuses. A handshake has kHandshakeTimeMax; while kHandshakesMax are
// under way the server accepts no more, and each has only kCrowdedHandshakeTimeMax. One loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <list>
#include <string_view>

#include "base/time.h"
#include "rt/net.h"
#include "rt/stop.h"
#include "rt/sync.h"
#include "server/request_context.h"

namespace moldau::broker {

class Processor;

inline constexpr std::size_t kHandshakesMax = 1024;  // of a listener on a loop
inline constexpr base::Duration kHandshakeTimeMax = std::chrono::seconds(10);
inline constexpr base::Duration kCrowdedHandshakeTimeMax = std::chrono::seconds(2);

class TlsGate {
 public:
  // Both outlive it.
  TlsGate(Processor& processor, const ListenerInfo& listener);

  // Null when the connection is refused; it is closed then.
  [[nodiscard]] rt::Task<rt::ConnectionPtr> pass(rt::ConnectionPtr connection, rt::StopToken token);
  [[nodiscard]] bool is_full() const { return under_way_.size() >= kHandshakesMax; }
  [[nodiscard]] rt::Task<> wait_for_room(rt::StopToken token);
  // About once a second.
  void end_slow_handshakes(base::Instant now);
  // Ends all handshakes, also later ones.
  void close();

 private:
  struct Handshake {
    base::Instant began;
    rt::StopSource stop;
  };

  void refuse(const RequestContext& context, std::string_view why, bool is_login);

  Processor* processor_;
  const ListenerInfo* listener_;
  std::list<Handshake> under_way_;  // the oldest first
  rt::Signal ended_;
  bool closed_ = false;
};

}  // namespace moldau::broker
