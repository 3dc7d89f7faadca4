#include "security/kerberos_login.h"

#include <algorithm>
#include <charconv>

#include "base/base64.h"
#include "base/result.h"
#include "base/text.h"
#include "security/sasl_text.h"

namespace moldau::security {
namespace {

std::string kerberos_setting(const SettingLookup& get, std::string_view key) {
  const std::string text = get(key).value_or("");
  return std::string(base::trim(text, base::kWhitespace));
}

// Java also takes file: in small letters, which MIT's library does not.
std::optional<std::string> ticket_source(const JaasEntry& entry, std::string_view use,
                                         std::string_view option) {
  if (base::lower(entry.option(use).value_or("")) != "true") return std::nullopt;
  constexpr std::string_view kFile = "file:";
  const std::string name = entry.option(option).value_or("");
  return base::lower(name).starts_with(kFile) ? name.substr(kFile.size()) : name;
}

std::expected<base::KerberosIdentity, std::string> kerberos_identity_of(const SettingLookup& get,
                                                                        const JaasEntry& entry) {
  base::KerberosIdentity who;
  who.principal =
      entry.option("principal").value_or(kerberos_setting(get, "sasl.kerberos.principal"));
  if (const auto content = get(kKeytabContentKey)) {
    who.keytab_content = base::from_base64(*content).value_or("");
    if (!who.keytab_content.empty()) return who;
    return std::unexpected(std::string(kKeytabContentKey) + " is not a keytab in base64");
  }
  if (entry.module.empty()) {
    const std::string keytab = kerberos_setting(get, "sasl.kerberos.keytab");
    // librdkafka passes its principal only to kinit, with the keytab.
    if (keytab.empty()) return base::KerberosIdentity{.cache = ""};
    who.keytab = keytab;
    return who;
  }
  who.cache = ticket_source(entry, "useTicketCache", "ticketCache");
  who.keytab = ticket_source(entry, "useKeyTab", "keyTab");
  if (who.cache || who.keytab) return who;
  return std::unexpected("Kerberos needs the login module " + entry.module +
                         " with useKeyTab=true, keyTab and principal, or with useTicketCache=true");
}

}  // namespace

bool mentions_kerberos(const SettingLookup& get) {
  if (const auto jaas = get("sasl.jaas.config")) return jaas->contains(kKerberosLoginModule);
  return get("sasl.kerberos.service.name") || get("sasl.kerberos.principal") ||
         get("sasl.kerberos.keytab");
}

std::expected<KerberosLogin, std::string> kerberos_login_of(const SettingLookup& get,
                                                            const JaasEntry& entry) {
  KerberosLogin login;
  login.who = TRY(kerberos_identity_of(get, entry));
  const bool has_keytab = login.who.keytab || !login.who.keytab_content.empty();
  if (has_keytab && (login.who.principal.empty() || login.who.principal == "*")) {
    return std::unexpected(
        "a login with a keytab needs the name of one Kerberos principal: principal in "
        "sasl.jaas.config, or sasl.kerberos.principal");
  }
  const std::string by_key = kerberos_setting(get, "sasl.kerberos.service.name");
  const std::string service = entry.option("serviceName").value_or(by_key);
  if (!by_key.empty() && service != by_key) {
    return std::unexpected(
        "serviceName of the login module differs from sasl.kerberos.service.name: remove one");
  }
  if (!service.empty()) login.service = service;
  const std::string factor = kerberos_setting(get, "sasl.kerberos.ticket.renew.window.factor");
  std::from_chars(factor.data(), factor.data() + factor.size(), login.renew_factor);
  login.renew_factor = login.renew_factor > 0.1 ? std::min(login.renew_factor, 0.95) : 0.1;
  return login;
}

}  // namespace moldau::security
