// The Kerberos tickets of one client: the ticket-granting ticket, and one for each host at which it
// logs in. Each is a credential of its own, so a login at a known host needs no KDC. Any loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <string>

#include "client/client_error.h"
#include "rt/credential.h"
#include "rt/kerberos_initiator.h"
#include "rt/published.h"
#include "security/sasl_login.h"

namespace moldau::client {

class KerberosTickets {
 public:
  using Ticket = rt::Credential<rt::KerberosTicket>;

  // With more hosts than this, the host with the oldest login loses its ticket.
  static constexpr std::size_t kHostsMax = 1024;
  // A host for which the client cannot get a valid ticket is forgotten this long after the last
  // login there, because the host may have left the cluster together with its principal.
  static constexpr std::chrono::minutes kFailingHostKept{1};

  KerberosTickets(security::KerberosLogin settings, std::string holder);

  [[nodiscard]] Ticket for_host(const std::string& host, base::Instant now) const;

 private:
  struct Host;
  struct ServiceSource;
  using Hosts = std::map<std::string, std::shared_ptr<Host>>;

  security::KerberosLogin settings_;
  std::string holder_;
  Ticket granting_;
  // If two loops change this map at once, one change is lost, which only costs a request to the
  // KDC.
  std::shared_ptr<rt::Published<Hosts>> hosts_;
};

// Waits until the ticket is available. If the KDC does not respond within `timeout`, the error has
// the kind kTimeout.
rt::Task<ClientResult<rt::KerberosTicketRef>> wait_for_ticket(rt::Loop* loop,
                                                              KerberosTickets::Ticket ticket,
                                                              base::Duration timeout,
                                                              rt::StopToken token);

}  // namespace moldau::client
