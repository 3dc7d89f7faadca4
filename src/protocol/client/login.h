// Login is the client's side of SASL. All channels of a client share one, so that a password is
// stretched once and a token is fetched once for its lifetime. Any loop.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/secret.h"
#include "base/time.h"
#include "client/client_error.h"
#include "client/credentials.h"
#include "rt/loop.h"
#include "rt/published.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "security/sasl_login.h"
#include "security/scram.h"

namespace moldau::client {

class Channel;
class KerberosTickets;

class Login {
 public:
  // `holder` is its name in reports. `secret_file`, if any, has renewals of the token or password.
  Login(security::SaslLogin settings, const std::string& holder, std::string secret_file = {});

  // Yields the lifetime of the session, which is 0 when it has no end. A refusal is an error of the
  // kind kAuthentication. Nothing else may be sent on the channel meanwhile.
  rt::Task<ClientResult<base::Milliseconds64>> log_in(Channel* channel, rt::StopToken token) const;
  // The same login as the value of HTTP's header Authorization. It is empty for Kerberos and for a
  // delegation token, which HTTP does not take. The error says why there is no secret.
  rt::Task<std::expected<base::Secret, std::string>> http_authorization(rt::Loop* loop,
                                                                        rt::StopToken token) const;

 private:
  struct Reply {
    std::string message;
    base::Milliseconds64 lifetime{0};
  };
  struct Stretched {
    std::string salt;
    std::int32_t iterations = 0;
    base::Secret plain;
    base::Secret password;
  };

  rt::Task<ClientResult<void>> shake_hands(Channel* channel) const;
  rt::Task<ClientResult<Reply>> send(Channel* channel, std::string message) const;
  rt::Task<ClientResult<Reply>> by_scram(Channel* channel, security::ScramMechanism mechanism,
                                         base::Secret plain) const;
  rt::Task<ClientResult<Reply>> by_bearer(Channel* channel, std::string bearer) const;
  rt::Task<ClientResult<Reply>> by_kerberos(Channel* channel, rt::StopToken token) const;
  [[nodiscard]] std::unexpected<ClientError> refused(const Channel& channel,
                                                     const std::string& why) const;

  security::SaslLogin settings_;
  HeldSecret secret_;
  // It serves until it is refused, since its file may change before the cluster does.
  mutable rt::Published<base::Secret> password_{secret_.held()};
  mutable rt::Published<base::Secret> accepted_token_{nullptr};  // of a token endpoint
  std::shared_ptr<const KerberosTickets> tickets_;  // for GSSAPI, in place of the secret
  mutable rt::Published<Stretched> stretched_{nullptr};
};

}  // namespace moldau::client
