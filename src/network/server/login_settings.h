// What the settings say about logins: on a listener, and from this node to others. A key counts
// with the prefix of listener and mechanism, else with that of the listener, else by itself. What
// would be used and cannot be honoured is an error: a sentence that names the key, and no secret.
// Any loop. Source: JaasContext.java, SaslChannelBuilder.java (4.4).
#pragma once

#include <cstddef>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/secret.h"
#include "base/time.h"
#include "config/layers.h"
#include "security/identity_provider.h"
#include "security/jaas.h"
#include "security/jwt.h"
#include "security/kerberos_rules.h"
#include "security/sasl_login.h"

namespace moldau::broker {

// Of a frame before the login, unless sasl.server.max.receive.size is set. Only OAUTHBEARER needs
// Kafka's default of 512 KiB, and has it: a token may list thousands of groups.
inline constexpr std::size_t kLoginFrameBytesMax = std::size_t{64} << 10;
// The same with GSSAPI: Active Directory lists a user's groups in the ticket, in up to 64 KiB.
inline constexpr std::size_t kKerberosFrameBytesMax = std::size_t{128} << 10;

struct KeytabSettings {
  std::string path;
  std::string principal;

  friend bool operator==(const KeytabSettings&, const KeytabSettings&) = default;
};

struct KeySetSettings {
  security::ProviderRequest request;
  base::Duration refresh{0};
  base::Duration backoff{0};
  base::Duration backoff_max{0};

  friend bool operator==(const KeySetSettings&, const KeySetSettings&) = default;
};

// connections.max.reauth.ms by mechanism. The sessions of one that is absent have no end.
using SessionLimits = std::map<std::string, base::Milliseconds64>;
// Also of a listener without SASL: they hold for the clients of the edges that dial it.
[[nodiscard]] SessionLimits session_limits_of(const config::Layers& layers,
                                              const std::string& listener);

// Leaves the shorter limit of each mechanism in `limits`.
void tighten(SessionLimits& limits, const SessionLimits& others);

struct LoginSettings {
  std::vector<std::string> mechanisms;
  std::map<std::string, base::Secret> plain_users;  // with their passwords
  std::string plain_source;                         // the setting that holds them, in words
  std::optional<KeySetSettings> key_set;            // with OAUTHBEARER
  security::BearerRules bearer_rules;
  std::optional<KeytabSettings> keytab;  // with GSSAPI
  security::KerberosRules kerberos_rules;
  std::size_t frame_bytes_max = kLoginFrameBytesMax;

  [[nodiscard]] bool has(std::string_view mechanism) const;
};

// Of all listeners.
struct LoginTimes {
  base::Duration login_max{0};
  base::Duration failure_delay{0};
};
[[nodiscard]] LoginTimes login_times_of(const config::Layers& layers);

// The sections of moldau.sasl.jaas.file, or why it cannot be read: that matters only when a
// listener needs it.
using JaasFile = std::expected<security::JaasSections, std::string>;

[[nodiscard]] std::expected<LoginSettings, std::string> login_settings_of(
    const config::Layers& layers, const JaasFile& file, const std::string& listener);
// Whether an error of login_settings_of() is about the keytab or the rules of Kerberos.
[[nodiscard]] bool is_kerberos_error(std::string_view error);

// For a listener that login_settings_of() refuses: only the mechanisms whose users are not in
// doubt.
[[nodiscard]] LoginSettings remaining_login_settings(const config::Layers& layers,
                                                     const JaasFile& file,
                                                     const std::string& listener);
// Whether the listener's settings, usable or not, name PLAIN and that user.
[[nodiscard]] bool mentions_plain_user(const config::Layers& layers, const JaasFile& file,
                                       const std::string& listener, const std::string& user);
// Whether these stored settings of a node give the listener PLAIN users, and not that one.
[[nodiscard]] bool stores_other_users(const config::Values& stored, const std::string& listener,
                                      const std::string& user);

// `mechanism_key` says with which mechanism this node logs in at that listener of others.
[[nodiscard]] std::expected<security::SaslLogin, std::string> node_login_of(
    const config::Layers& layers, const JaasFile& file, const std::string& listener,
    std::string_view mechanism_key);

}  // namespace moldau::broker
