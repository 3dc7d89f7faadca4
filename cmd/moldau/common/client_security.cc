#include "cmd/moldau/common/client_security.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "base/text_file.h"
#include "client/login.h"
#include "client/tls_keys.h"
#include "config/java_options.h"
#include "config/value.h"
#include "io/certificates.h"
#include "security/jaas.h"
#include "security/sasl_login.h"
#include "security/sasl_messages.h"

namespace moldau::cmd {

std::expected<std::string, std::string> read_credential_file(const std::string& path,
                                                             const std::string& name) {
  std::error_code ignored;
  std::ifstream file(path, std::ios::binary);
  if (!file || std::filesystem::is_directory(path, ignored)) {
    return std::unexpected("cannot read " + name + ": no such file, or it may not be read");
  }
  std::string bytes;
  for (char c = 0; file.get(c);) {
    if (bytes.size() == rt::kTlsStoreBytesMax) return std::unexpected(name + " is too large");
    bytes += c;
  }
  return bytes;
}

std::expected<std::string, std::string> read_secret_line(const std::string& flag,
                                                         const std::string& path) {
  const std::string name = flag + " " + path;
  const auto text = base::decode_text_file(TRY(read_credential_file(path, name)));
  if (!text) return std::unexpected(name + " " + text.error());
  std::string line = text->substr(0, text->find_first_of("\r\n"));
  if (line.empty()) return std::unexpected(name + " begins with an empty line");
  return line;
}

std::string rereadable(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_regular_file(path, ignored) ? path : "";
}

std::expected<client::HeldTls, std::string> hold_command_tls(rt::TlsSettings tls) {
  rt::TlsContextRef first = TRY(io::load_tls_now(tls));
  for (std::optional<rt::TlsStore>* slot : {&tls.trust, &tls.identity, &tls.key}) {
    if (std::optional<rt::TlsStore>& store = *slot) store->path = rereadable(store->path);
  }
  return client::hold_tls(kCommandHolder, std::move(tls), {}, std::move(first));
}

namespace {

std::string setting_in_capitals(const config::Properties& settings, std::string_view key) {
  return base::upper(base::trim(settings.get(key).value_or("")));
}

// The file that a flag names, else the one that librdkafka's key names.
void prefer_store(std::optional<rt::TlsStore>& store, const config::Properties& settings,
                  std::string_view key, std::pair<std::string_view, std::string_view> flag) {
  const bool by_flag = !flag.second.empty();
  const std::string_view path = by_flag ? flag.second : base::trim(settings.get(key).value_or(""));
  if (path.empty()) return;
  store = {.setting = std::string(by_flag ? flag.first : key),
           .path = std::string(path),
           .content = {},
           .password = {}};
  const char* password = std::getenv("MOLDAU_STORE_PASSWORD");
  if (by_flag && password != nullptr) store->password = password;
}

std::expected<void, std::string> apply_login_flags(config::Properties& settings,
                                                   const SecurityFlags& flags) {
  if (flags.mechanism == security::kKerberosMechanism &&
      (!flags.user.empty() || !flags.token_file.empty())) {
    return std::unexpected(
        "--sasl-mechanism GSSAPI takes no user, password or token: name a keytab in a file of "
        "settings, or run kinit NAME");
  }
  if (!flags.token_file.empty()) {
    settings.erase("sasl.jaas.config");
    settings.set("sasl.mechanism", "OAUTHBEARER");
    settings.set("sasl.oauthbearer.token",
                 TRY(read_secret_line("--sasl-token-file", flags.token_file)));
  }
  if (!flags.user.empty()) {
    const char* from_environment = std::getenv("MOLDAU_PASSWORD");
    if (flags.password_file.empty() && from_environment == nullptr) {
      return std::unexpected("--sasl-user needs --sasl-password-file, or MOLDAU_PASSWORD");
    }
    std::string password = from_environment == nullptr ? "" : from_environment;
    if (!flags.password_file.empty()) {
      password = TRY(read_secret_line("--sasl-password-file", flags.password_file));
    }
    settings.erase("sasl.jaas.config");
    settings.set("sasl.username", flags.user);
    settings.set("sasl.password", password);
    // Not a profile's PLAIN: that would send the password itself without being asked to.
    settings.set("sasl.mechanism", "SCRAM-SHA-512");
  }
  if (!flags.mechanism.empty()) settings.set("sasl.mechanism", flags.mechanism);
  return {};
}

// Else the command would log in from the ticket cache, where Kafka's tools use that file's keytab.
// Not for a link, which would store that keytab.
std::expected<void, std::string> apply_kerberos_jaas_file(config::Values& login) {
  for (const char* key : {"sasl.mechanism", "sasl.mechanisms"}) {
    const std::string mechanism = lookup_in(login)(key).value_or("");
    if (!mechanism.empty() && mechanism != security::kKerberosMechanism) return {};
  }
  if (login.contains("sasl.jaas.config") || login.contains("sasl.kerberos.keytab")) return {};
  const char* options = std::getenv("KAFKA_OPTS");
  const std::string path = config::java_jaas_file(options == nullptr ? "" : options);
  if (path.empty()) return {};
  const std::string name = "the JAAS file " + path + " of KAFKA_OPTS";
  const auto text = base::decode_text_file(TRY(read_credential_file(path, name)));
  if (!text) return std::unexpected(name + " " + text.error());
  auto sections = security::parse_jaas_file(*text);
  if (!sections) return std::unexpected(name + " cannot be read: " + sections.error());
  const auto& entries = (*sections)["KafkaClient"];
  const auto entry =
      std::ranges::find(entries, security::kKerberosLoginModule, &security::JaasEntry::module);
  if (entry != entries.end()) login["sasl.jaas.config"] = entry->to_text();
  return {};
}

std::expected<rt::TlsSettings, std::string> client_tls_settings(config::Properties settings,
                                                                const SecurityFlags& flags) {
  constexpr std::string_view kHostCheck = "ssl.endpoint.identification.algorithm";
  if (setting_in_capitals(settings, kHostCheck) == "NONE") settings.set(kHostCheck, "");
  if (!flags.authority.empty() || settings.get("ssl.ca.location")) {
    settings.erase("ssl.truststore.password");
  }
  const auto lookup = [&settings](std::string_view key) -> std::optional<client::TlsKey> {
    const auto value = settings.get(key);
    if (!value) return std::nullopt;
    return client::TlsKey{.name = std::string(key), .value = std::string(*value)};
  };
  rt::TlsSettings tls = TRY(client::tls_settings_of(lookup, rt::TlsRole::kClient));
  if (!flags.certificate.empty()) {
    tls.key.reset();
    settings.erase("ssl.key.location");
  }
  prefer_store(tls.trust, settings, "ssl.ca.location", {"--tls-ca", flags.authority});
  prefer_store(tls.identity, settings, "ssl.certificate.location",
               {"--tls-cert", flags.certificate});
  prefer_store(tls.key, settings, "ssl.key.location", {"--tls-key", flags.key});
  for (std::optional<rt::TlsStore>* slot : {&tls.trust, &tls.identity, &tls.key}) {
    std::optional<rt::TlsStore>& store = *slot;
    if (!store || store->content) continue;
    store->content = TRY(read_credential_file(store->path, store->name()));
  }
  return tls;
}

}  // namespace

std::expected<rt::TlsContextRef, std::string> client_tls(config::Properties settings,
                                                         const SecurityFlags& flags) {
  return io::load_tls_now(TRY(client_tls_settings(std::move(settings), flags)));
}

std::expected<WantedSecurity, std::string> wanted_security(config::Properties settings,
                                                           const SecurityFlags& flags) {
  const std::string protocol = setting_in_capitals(settings, "security.protocol");
  const bool known = protocol.empty() || protocol == "PLAINTEXT" || protocol == "SSL" ||
                     protocol == "SASL_PLAINTEXT" || protocol == "SASL_SSL";
  if (!known) {
    return std::unexpected("security.protocol=" + protocol +
                           " is none of PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL");
  }
  WantedSecurity wanted;
  if (protocol.ends_with("SSL") || flags.tls || !flags.authority.empty() ||
      !flags.certificate.empty()) {
    wanted.tls = TRY(client_tls_settings(settings, flags));
  }
  if (protocol.starts_with("SASL") || !flags.user.empty() || !flags.token_file.empty() ||
      !flags.mechanism.empty()) {
    TRY(apply_login_flags(settings, flags));
    config::Values& login = wanted.login.emplace();
    for (const auto& [key, property] : settings.entries()) {
      login[key] = key == "sasl.password" ? property.value : base::trim(property.value);
    }
  }
  return wanted;
}

security::SettingLookup lookup_in(const config::Values& login) {
  return [&login](std::string_view key) -> std::optional<std::string> {
    const auto value = login.find(key);
    return value == login.end() ? std::nullopt : std::optional(value->second);
  };
}

std::expected<client::ChannelSecurity, std::string> channel_security(config::Properties settings,
                                                                     const SecurityFlags& flags) {
  WantedSecurity wanted = TRY(wanted_security(std::move(settings), flags));
  client::ChannelSecurity secured;
  if (wanted.tls) {
    secured.stores = std::make_shared<client::HeldTls>(TRY(hold_command_tls(*wanted.tls)));
    secured.tls = *secured.stores->held();
  }
  if (!wanted.login) return secured;
  TRY(apply_kerberos_jaas_file(*wanted.login));
  security::SaslLogin sasl = TRY(security::sasl_login_of(lookup_in(*wanted.login)));
  std::string file = flags.user.empty() ? "" : flags.password_file;
  if (sasl.mechanism == security::kBearerMechanism) file = flags.token_file;
  secured.sasl = std::make_shared<client::Login>(std::move(sasl), kCommandHolder, rereadable(file));
  return secured;
}

}  // namespace moldau::cmd
