// ListenerKeytab holds the Kerberos keys of one listener, and accepts tickets with them. It reads
// the file again at intervals, and when a ticket fits no key. Any loop.
#pragma once

#include <expected>
#include <string>

#include "rt/credential.h"
#include "rt/keytab.h"
#include "security/gssapi_server.h"
#include "server/login_settings.h"

namespace moldau::broker {

// A login whose ticket was accepted, and which has yet to be completed.
struct KerberosExchange {
  security::GssapiServer server;
  std::string default_realm;
};

struct TicketRefusal {
  std::string cause;         // a sentence fragment for the client and the log
  std::string detail;        // for the log alone, because it reveals what the keytab holds
  bool unavailable = false;  // the client should try again
};

class ListenerKeytab {
 public:
  // `before` is the keytab that this one replaces, or null. Its keys are used until the new file
  // has been read.
  ListenerKeytab(const std::string& listener, KeytabSettings settings,
                 const ListenerKeytab* before);

  [[nodiscard]] const KeytabSettings& settings() const { return settings_; }
  // Returns the user name to which these rules map the listener's own Kerberos principal.
  [[nodiscard]] std::expected<std::string, std::string> own_user(
      const security::KerberosRules& rules) const;
  rt::Task<std::expected<void, std::string>> load(rt::Loop* loop, rt::StopToken token) const;
  rt::Task<std::expected<KerberosExchange, TicketRefusal>> accept(rt::Loop* loop,
                                                                  std::string message,
                                                                  rt::StopToken token) const;

 private:
  KeytabSettings settings_;
  rt::Credential<rt::Keytab> keys_;
};

}  // namespace moldau::broker
