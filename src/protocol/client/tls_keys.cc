#include "client/tls_keys.h"

#include <algorithm>
#include <initializer_list>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/text.h"

namespace moldau::client {
namespace {

using TlsKeyStep = std::expected<void, std::string>;

class TlsKeys {
 public:
  explicit TlsKeys(const TlsKeyLookup& get) : get_(&get) {}

  // As Kafka trims it. Nothing when that leaves nothing.
  [[nodiscard]] std::optional<TlsKey> filled(std::string_view key) const {
    std::optional<TlsKey> found = (*get_)(key);
    if (!found) return std::nullopt;
    found->value = base::trim(found->value, base::kWhitespace);
    return found->value.empty() ? std::nullopt : found;
  }
  [[nodiscard]] bool is_set(std::string_view key) const { return (*get_)(key).has_value(); }
  [[nodiscard]] std::optional<std::string> text(std::string_view key) const {
    return filled(key).transform([](const TlsKey& found) { return found.value; });
  }
  [[nodiscard]] std::vector<std::string> list(std::string_view key) const {
    std::vector<std::string> words;
    const std::string all = text(key).value_or("");
    for (std::string_view rest = all; !rest.empty();) {
      const std::string_view word = rest.substr(0, rest.find(','));
      rest.remove_prefix(std::min(rest.size(), word.size() + 1));
      const std::string_view bare = base::trim(word, base::kWhitespace);
      if (!bare.empty()) words.emplace_back(bare);
    }
    return words;
  }
  [[nodiscard]] TlsKeyStep allow(std::string_view key,
                                 std::initializer_list<std::string_view> words,
                                 std::string_view advice) const {
    const auto found = filled(key);
    if (!found) return {};
    for (const std::string_view word : words) {
      if (base::same_in_any_case(word, found->value)) return {};
    }
    return std::unexpected(found->name + "=" + found->value +
                           " cannot be honoured: " + std::string(advice));
  }
  // A listener's own setting wins over one for all, and else PEM text over a file.
  [[nodiscard]] bool file_wins(std::string_view text_key, const std::string& prefix) const {
    const auto is_own = [this](std::string_view key) {
      const auto found = filled(key);
      return found && found->name.starts_with("listener.name.");
    };
    return !prefix.empty() && filled(text_key) && !is_own(text_key) && is_own(prefix + ".location");
  }
  [[nodiscard]] std::optional<rt::TlsStore> store(std::string_view text_key,
                                                  const std::string& prefix) const {
    if (const auto pem = filled(text_key); pem && !file_wins(text_key, prefix)) {
      return rt::TlsStore{.setting = pem->name, .path = {}, .content = pem->value, .password = {}};
    }
    const auto file = prefix.empty() ? std::nullopt : filled(prefix + ".location");
    if (!file) return std::nullopt;
    return rt::TlsStore{.setting = file->name,
                        .path = file->value,
                        .content = {},
                        .password = text(prefix + ".password")};
  }

 private:
  const TlsKeyLookup* get_;
};

TlsKeyStep refuse_java_parts(const TlsKeys& keys) {
  constexpr std::string_view kByOpenSsl = "TLS is OpenSSL's here, not Java's. Remove the setting";
  constexpr std::string_view kStoreTypes = "use a store of type PEM, PKCS12 or JKS";
  TRY(keys.allow("ssl.engine.factory.class",
                 {"org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"}, kByOpenSsl));
  TRY(keys.allow("ssl.provider", {"SunJSSE"}, kByOpenSsl));
  TRY(keys.allow("ssl.keymanager.algorithm", {"SunX509", "NewSunX509", "PKIX"}, kByOpenSsl));
  TRY(keys.allow("ssl.trustmanager.algorithm", {"PKIX", "SunPKIX", "X509", "X.509", "SunX509"},
                 kByOpenSsl));
  TRY(keys.allow("ssl.keystore.type", {"PEM", "PKCS12", "JKS"}, kStoreTypes));
  TRY(keys.allow("ssl.truststore.type", {"PEM", "PKCS12", "JKS"}, kStoreTypes));
  return keys.allow("ssl.protocol", {"TLS", "TLSv1.2", "TLSv1.3", "SSL", "Default"},
                    "only TLSv1.2 and TLSv1.3 are served");
}

// Older versions in the list are passed over: Java has them turned off, too.
TlsKeyStep read_tls_versions(const TlsKeys& keys, rt::TlsSettings& settings) {
  if (const auto enabled = keys.filled("ssl.enabled.protocols")) {
    const std::vector<std::string> versions = keys.list("ssl.enabled.protocols");
    settings.tls12 = std::ranges::count(versions, "TLSv1.2") > 0;
    settings.tls13 = std::ranges::count(versions, "TLSv1.3") > 0;
    if (!settings.tls12 && !settings.tls13) {
      return std::unexpected(enabled->name + "=" + enabled->value +
                             " cannot be honoured: it needs TLSv1.2 or TLSv1.3");
    }
  }
  return {};
}

}  // namespace

std::expected<rt::TlsSettings, std::string> tls_settings_of(const TlsKeyLookup& get,
                                                            rt::TlsRole role) {
  const TlsKeys keys(get);
  TRY(refuse_java_parts(keys));
  rt::TlsSettings settings;
  settings.role = role;
  TRY(read_tls_versions(keys, settings));
  settings.cipher_suites = keys.list("ssl.cipher.suites");
  if (!keys.file_wins("ssl.keystore.certificate.chain", "ssl.keystore")) {
    settings.key = keys.store("ssl.keystore.key", "");
  }
  settings.identity = keys.store("ssl.keystore.certificate.chain", "ssl.keystore");
  if (settings.key && !settings.identity) {
    return std::unexpected(settings.key->setting +
                           " is set without its certificate: set ssl.keystore.certificate.chain");
  }
  settings.key_password = keys.text("ssl.key.password");
  settings.trust = keys.store("ssl.truststore.certificates", "ssl.truststore");
  if (role == rt::TlsRole::kClient) {
    constexpr std::string_view kCheck = "ssl.endpoint.identification.algorithm";
    TRY(keys.allow(kCheck, {"https"}, "it is https, or empty for no check of the host's name"));
    // Somebody meant a store of their own, and would get every public authority in its place.
    if (const auto password = keys.filled("ssl.truststore.password"); password && !settings.trust) {
      return std::unexpected(password->name +
                             " is set without its store: set ssl.truststore.location, or remove "
                             "the password to trust the system's authorities");
    }
    settings.check_host = !keys.is_set(kCheck) || keys.filled(kCheck).has_value();
    return settings;
  }
  TRY(keys.allow("ssl.client.auth", {"required", "requested", "none"},
                 "it is required, requested or none"));
  const std::string auth = keys.text("ssl.client.auth").value_or("none");
  if (base::same_in_any_case(auth, "required")) settings.client_auth = rt::TlsClientAuth::kRequired;
  if (base::same_in_any_case(auth, "requested"))
    settings.client_auth = rt::TlsClientAuth::kRequested;
  return settings;
}

}  // namespace moldau::client
