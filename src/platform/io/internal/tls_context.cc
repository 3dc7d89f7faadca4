#include "io/internal/tls_context.h"

#include <algorithm>
#include <deque>
#include <ranges>

#include <openssl/x509v3.h>

#include "base/result.h"
#include "base/text.h"
#include "io/internal/certificate.h"
#include "io/internal/key_chain.h"
#include "io/internal/key_store.h"
#include "io/internal/tls_trust.h"

namespace moldau::io::internal {
namespace {

using TlsStep = std::expected<void, std::string>;

// All have forward secrecy and authenticated encryption. AES-128 is first: it is the fastest.
constexpr const char* kTls13Suites =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
constexpr const char* kTls12Suites =
    "ECDHE+AES128+AESGCM:ECDHE+AESGCM:ECDHE+CHACHA20:DHE+AESGCM:!aNULL:!PSK";

void free_chain(STACK_OF(X509) * chain) { sk_X509_free(chain); }
using BorrowedChain = Owned<STACK_OF(X509), free_chain>;

StoreResult open_store(const rt::TlsStore& store, StoreAccess access) {
  access.password = base::reveal(store.password);
  StoreResult read = read_key_store(store.content.value_or("").reveal(), access);
  if (!read) return std::unexpected("cannot use " + store.name() + ": " + read.error());
  return read;
}

TlsStep choose_ciphers(OpenSslContext::State& state, const rt::TlsSettings& settings) {
  SSL_CTX* context = state.context.get();
  std::string unserved;
  std::string tls12 = settings.cipher_suites.empty() ? kTls12Suites : "";
  std::string tls13 = settings.cipher_suites.empty() ? kTls13Suites : "";
  for (const std::string& suite : settings.cipher_suites) {
    if (suite == "TLS_EMPTY_RENEGOTIATION_INFO_SCSV") continue;
    const std::string_view own = OPENSSL_cipher_name(suite.c_str());
    if (own == "(NONE)" || suite.contains("_anon_") || suite.contains("_NULL_")) {
      base::append_listed(unserved, suite);
      continue;
    }
    base::append_listed(suite.contains("_WITH_") ? tls12 : tls13, own, ":");
  }
  const bool has12 =
      settings.tls12 && !tls12.empty() && SSL_CTX_set_cipher_list(context, tls12.c_str()) == 1;
  const bool has13 =
      settings.tls13 && !tls13.empty() && SSL_CTX_set_ciphersuites(context, tls13.c_str()) == 1;
  if (!unserved.empty()) unserved = "this part of ssl.cipher.suites is not served: " + unserved;
  if (!has12 && !has13) {
    return std::unexpected(
        "ssl.cipher.suites has no suite for a version in ssl.enabled.protocols; use standard names "
        "of suites that encrypt and authenticate, such as TLS_AES_128_GCM_SHA256" +
        (unserved.empty() ? "" : "; " + unserved));
  }
  if (!unserved.empty()) state.facts.warnings.push_back(std::move(unserved));
  SSL_CTX_set_min_proto_version(context, has12 ? TLS1_2_VERSION : TLS1_3_VERSION);
  SSL_CTX_set_max_proto_version(context, has13 ? TLS1_3_VERSION : TLS1_2_VERSION);
  return {};
}

std::string distrust_of(SSL_CTX* context, X509* leaf, STACK_OF(X509) * chain) {
  const Owned<X509_STORE_CTX, X509_STORE_CTX_free> check(X509_STORE_CTX_new());
  X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(context), leaf, chain);
  if (X509_verify_cert(check.get()) == 1) return {};
  return X509_verify_cert_error_string(X509_STORE_CTX_get_error(check.get()));
}

// Not by a verification, which stops finding the authority when that has expired.
std::optional<rt::Certificate> authority_of(SSL_CTX* context, const std::vector<X509*>& chain) {
  std::optional<rt::Certificate> last;
  const STACK_OF(X509_OBJECT)* anchors = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
  for (int i = 0; i < sk_X509_OBJECT_num(anchors); ++i) {
    X509* anchor = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(anchors, i));
    const auto vouches_for = [anchor](X509* own) {
      return X509_cmp(anchor, own) == 0 || has_signed(anchor, own);
    };
    if (anchor == nullptr || std::ranges::none_of(chain, vouches_for)) continue;
    rt::Certificate found = describe_certificate(anchor);
    if (!last || last->valid_until < found.valid_until) last = std::move(found);
  }
  return last;
}

TlsStep use_identity(OpenSslContext::State& state, const rt::TlsStore& identity,
                     const rt::TlsSettings& settings) {
  const StoreAccess access{.password = {}, .key_password = base::reveal(settings.key_password)};
  KeyStore store = TRY(open_store(identity, access));
  if (settings.key) store.keys = TRY(open_store(*settings.key, access)).keys;
  const auto refuse = [&identity](const std::string& why) {
    return std::unexpected("cannot use " + identity.name() + ": " + why);
  };
  if (store.keys.empty()) {
    return std::unexpected("cannot use " + settings.key.value_or(identity).name() +
                           ": it has no private key");
  }
  struct Identity {
    EVP_PKEY* key;
    std::vector<X509*> chain;
  };
  // OpenSSL keeps one key of each kind, the last that it is given: that shall be the store's first
  // whose certificate is valid.
  std::deque<Identity> all;
  for (const KeyEntry& entry : store.keys | std::views::reverse) {
    std::vector<X509*> chain = chain_of(entry, store);
    if (chain.empty()) return refuse("it has no certificate for the key");
    const auto place = is_valid_now(chain[0]) ? all.end() : all.begin();
    all.insert(place, {entry.key.get(), std::move(chain)});
  }
  ERR_clear_error();
  for (const auto& [key, chain] : all) {
    const BorrowedChain issuers(sk_X509_new_null());
    for (X509* issuer : chain | std::views::drop(1)) sk_X509_push(issuers.get(), issuer);
    if (SSL_CTX_use_cert_and_key(state.context.get(), chain[0], key, issuers.get(), 1) != 1) {
      return refuse("the key or a signature is too weak, or of a kind that TLS does not use (" +
                    take_openssl_error() + "); use RSA of 2048 bits or more, or EC, with SHA-256");
    }
    state.facts.own.clear();
    for (const X509* each : chain) state.facts.own.push_back(describe_certificate(each));
    state.facts.authority = authority_of(state.context.get(), chain);
    state.facts.distrust = distrust_of(state.context.get(), chain[0], issuers.get());
  }
  return {};
}

TlsStep use_trust(OpenSslContext::State& state, const rt::TlsStore& trust) {
  const KeyStore store =
      TRY(open_store(trust, {.password = {}, .key_password = {}, .wants_keys = false}));
  // A listener may have lost its last authority on purpose, and must then not keep it.
  if (store.certificates.empty()) {
    if (state.role == rt::TlsRole::kClient) {
      return std::unexpected("cannot use " + trust.name() + ": it has no certificate");
    }
    state.no_trust = trust.name() + " has no certificate, so every client's is refused";
    state.facts.warnings.push_back(state.no_trust);
  }
  if (store.leaves_issuers_out) {
    state.facts.warnings.push_back(
        trust.name() +
        " has only keys: their own certificates are trusted, and their issuers are not; add an "
        "authority with `keytool -importcert`, or name its PEM file");
  }
  trust_certificates(state, store);
  return {};
}

int verify_mode(const rt::TlsSettings& settings) {
  if (settings.role == rt::TlsRole::kClient) return SSL_VERIFY_PEER;
  if (settings.client_auth == rt::TlsClientAuth::kNone) return SSL_VERIFY_NONE;
  const bool required = settings.client_auth == rt::TlsClientAuth::kRequired;
  return SSL_VERIFY_PEER | (required ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0);
}

TlsStep configure_context(OpenSslContext::State& state, const rt::TlsSettings& settings) {
  SSL_CTX* context = state.context.get();
  // No session is resumed: each connection shows a certificate that is checked when it comes.
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_NO_COMPRESSION |
                                   SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_security_level(context, 2);
  SSL_CTX_set_dh_auto(context, 1);
  SSL_CTX_set_verify(context, verify_mode(settings), nullptr);
  TRY(choose_ciphers(state, settings));
  if (settings.trust) {
    TRY(use_trust(state, *settings.trust));
  } else if (settings.role == rt::TlsRole::kClient) {
    trust_system(state);
  } else {
    state.no_trust = "the listener has no ssl.truststore.location";
  }
  if (settings.identity) TRY(use_identity(state, *settings.identity, settings));
  return {};
}

}  // namespace

std::shared_ptr<const OpenSslContext::State> OpenSslContext::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

void OpenSslContext::adopt(const rt::TlsContext& other) {
  auto state_of_other = static_cast<const OpenSslContext&>(other).state();
  const std::lock_guard lock(mutex_);
  state_.swap(state_of_other);
}

std::expected<rt::TlsContextRef, std::string> make_tls_context(const rt::TlsSettings& settings) {
  // The machine's openssl.cnf is written for the machine's library, and this one is our own.
  OPENSSL_init_ssl(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, nullptr);
  auto state = std::make_shared<OpenSslContext::State>();
  state->role = settings.role;
  state->check_host = settings.check_host;
  state->context.reset(SSL_CTX_new(settings.role == rt::TlsRole::kServer ? TLS_server_method()
                                                                         : TLS_client_method()));
  if (!state->context) return std::unexpected("cannot start TLS: " + take_openssl_error());
  const TlsStep configured = configure_context(*state, settings);
  ERR_clear_error();
  TRY(configured);
  return std::make_shared<OpenSslContext>(std::move(state));
}

}  // namespace moldau::io::internal
