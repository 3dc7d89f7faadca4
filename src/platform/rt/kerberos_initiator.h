// The client's side of Kerberos. Only the real rt::Net implements it, not the simulator's: get the
// KerberosInitiator from a Net with dynamic_cast. Tickets are immutable, so all loops may share
// one. Errors are sentence fragments.
#pragma once

#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "base/kerberos_identity.h"
#include "base/time.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::rt {

// One login by RFC 4752, without a security layer.
class KerberosExchange {
 public:
  virtual ~KerberosExchange() = default;
  // Returns the response to the server's challenge; the first challenge is empty. It never asks the
  // KDC, but it reads krb5.conf, so run it as rt::Work, off the loop.
  [[nodiscard]] virtual std::expected<std::string, std::string> respond(
      std::string_view challenge) = 0;
  // Whether the server has proved that it has the service's key, and the last response has been
  // made.
  [[nodiscard]] virtual bool complete() const = 0;
};

class KerberosTicket {
 public:
  virtual ~KerberosTicket() = default;
  [[nodiscard]] virtual const std::string& client() const = 0;
  [[nodiscard]] virtual const std::string& server() const = 0;
  [[nodiscard]] virtual base::Timestamp expires() const = 0;
  // Starts a login with this ticket, which must be a service ticket.
  [[nodiscard]] virtual std::unique_ptr<KerberosExchange> begin_login() const = 0;
};
using KerberosTicketRef = std::shared_ptr<const KerberosTicket>;
using KerberosTicketResult = std::expected<KerberosTicketRef, std::string>;

// Both calls may ask the KDC. They give up after a time, and at once when the token stops.
class KerberosInitiator {
 public:
  // Gets a ticket-granting ticket. `held` is the current one, or null. It is renewed if the
  // credential cache has no later one.
  [[nodiscard]] virtual Task<KerberosTicketResult> granting_ticket(base::KerberosIdentity who,
                                                                   KerberosTicketRef held,
                                                                   StopToken token) = 0;
  // Gets a ticket for `service` at `host`, the host name that the client has connected to.
  [[nodiscard]] virtual Task<KerberosTicketResult> service_ticket(KerberosTicketRef granting,
                                                                  std::string service,
                                                                  std::string host,
                                                                  StopToken token) = 0;

 protected:
  ~KerberosInitiator() = default;
};

}  // namespace moldau::rt
