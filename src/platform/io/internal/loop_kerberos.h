// LoopKerberos gets tickets for the clients of one event loop, on threads that may hang on the KDC.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>

#include "rt/kerberos_initiator.h"

namespace moldau::io::internal {

class EventLoop;

class LoopKerberos : public rt::KerberosInitiator {
 public:
  // How long to wait for a ticket. The library tries a realm's next KDC after 10 seconds of silence
  // on a connection.
  static constexpr std::chrono::seconds kKdcTimeout{25};
  // A user who sends a keytab, as for a cluster link, chooses its realm. Each such realm has
  // threads of its own while its KDC is being asked, so that a KDC which hangs delays neither the
  // node's login nor that of another realm.
  static constexpr std::size_t kSentRealmsMax = 32;
  static constexpr std::size_t kThreadsOfSentRealm = 4;

  explicit LoopKerberos(EventLoop& loop) : event_loop_(&loop) {}

  [[nodiscard]] rt::Task<rt::KerberosTicketResult> granting_ticket(base::KerberosIdentity who,
                                                                   rt::KerberosTicketRef held,
                                                                   rt::StopToken token) override;
  [[nodiscard]] rt::Task<rt::KerberosTicketResult> service_ticket(rt::KerberosTicketRef granting,
                                                                  std::string service,
                                                                  std::string host,
                                                                  rt::StopToken token) override;

 protected:
  ~LoopKerberos() = default;

 private:
  EventLoop* event_loop_;
};

}  // namespace moldau::io::internal
