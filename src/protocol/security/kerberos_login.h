// How a client logs in with Kerberos, from the options of Java's Krb5LoginModule or the keys of
// librdkafka. Pure; any loop.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "security/jaas.h"
#include "security/sasl_login.h"

namespace moldau::security {

// The setting that holds a keytab in base64, which is how a cluster link gets its own. It overrides
// every file and cache that other settings name.
inline constexpr std::string_view kKeytabContentKey = "sasl.kerberos.keytab.content";

// Whether the settings mention Kerberos. If they name no SASL mechanism, this decides whether they
// mean Kafka's default, GSSAPI, or have only forgotten the mechanism.
[[nodiscard]] bool mentions_kerberos(const SettingLookup& get);

// Builds the login from the client's settings. `entry` is the parsed sasl.jaas.config, and has no
// module if that is not set.
[[nodiscard]] std::expected<KerberosLogin, std::string> kerberos_login_of(const SettingLookup& get,
                                                                          const JaasEntry& entry);

}  // namespace moldau::security
