// A Kerberos ticket in memory, and the login with it. Each call of the library gets a private cache
// with the one ticket that it may use, so it never falls back on the cache or the keytab of the
// machine, and writes to neither. Any thread but a loop's.
#pragma once

#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>

#include "io/internal/kerberos_library.h"
#include "rt/kerberos_initiator.h"

namespace moldau::io::internal {

template <class Handle>
using KerberosOwned = std::unique_ptr<std::remove_pointer_t<Handle>, std::function<void(Handle)>>;

// The loaded library together with a krb5_context, for one thread at a time.
struct KerberosCalls {
  const KerberosLibrary* library = nullptr;
  std::shared_ptr<std::remove_pointer_t<krb5_context>> context;

  [[nodiscard]] static std::expected<KerberosCalls, std::string> open();
  // Turns a failure code into the library's message, with advice for the usual causes.
  [[nodiscard]] std::expected<void, std::string> check(krb5_error_code code) const;

  template <class Handle, class Free>
  [[nodiscard]] KerberosOwned<Handle> own(Handle handle, Free free) const {
    return {handle, [kept = context, free](Handle owned) { free(kept.get(), owned); }};
  }
};

class HeldTicket final : public rt::KerberosTicket,
                         public std::enable_shared_from_this<HeldTicket> {
 public:
  // Takes the contents of `ticket`.
  HeldTicket(const KerberosCalls& calls, krb5_creds& ticket, bool from_sent_keytab);

  [[nodiscard]] const std::string& client() const override { return client_; }
  [[nodiscard]] const std::string& server() const override { return server_; }
  [[nodiscard]] base::Timestamp expires() const override;
  [[nodiscard]] std::unique_ptr<rt::KerberosExchange> begin_login() const override;

  [[nodiscard]] krb5_principal client_principal() const { return ticket_.client; }
  [[nodiscard]] bool renewable() const;
  [[nodiscard]] bool from_sent_keytab() const { return from_sent_keytab_; }
  [[nodiscard]] std::expected<KerberosOwned<krb5_ccache>, std::string> private_cache(
      const KerberosCalls& calls) const;

 private:
  krb5_creds ticket_;
  KerberosOwned<krb5_creds*> contents_;
  std::string client_;
  std::string server_;
  bool from_sent_keytab_;
};

}  // namespace moldau::io::internal
