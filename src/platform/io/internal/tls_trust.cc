#include "io/internal/tls_trust.h"

#include <algorithm>
#include <ctime>
#include <ranges>

#include <openssl/x509v3.h>

#include "base/text.h"
#include "io/internal/certificate.h"

namespace moldau::io::internal {
namespace {

constexpr std::size_t kNameShownMax = 200;

// OpenSSL goes on with the first trusted certificate whose name fits, and never back. So one that
// has another key, or has expired, must not fit: it would hide the right one.
int is_usable_issuer(X509_STORE_CTX* check, X509* certificate, X509* issuer) {
  if (X509_cmp(certificate, issuer) == 0) return 1;
  const STACK_OF(X509)* shown = X509_STORE_CTX_get0_untrusted(check);
  for (int i = 0; i < sk_X509_num(shown); ++i) {
    // A stranger's keys are not worked with before the chain has reached a trusted one.
    if (sk_X509_value(shown, i) == issuer) return may_have_signed(issuer, certificate) ? 1 : 0;
  }
  return is_valid_now(issuer) && has_signed(issuer, certificate) ? 1 : 0;
}

std::string listed_names(const rt::Certificate& certificate) {
  constexpr std::size_t kNamesShownMax = 8;
  const std::string text = base::join(std::views::take(certificate.names, kNamesShownMax));
  return text.empty() ? "it has no alternative names" : "it is for " + text;
}

std::string why_untrusted(X509_STORE_CTX* check, const OpenSslContext::State& state) {
  const STACK_OF(X509)* chain = X509_STORE_CTX_get0_chain(check);
  const base::Timestamp now(std::int64_t{std::time(nullptr)} * 1000);
  std::string namesake;
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    const std::string issuer = java_name(X509_get_issuer_name(sk_X509_value(chain, i)));
    for (const rt::Certificate& trusted : state.facts.trusted) {
      if (trusted.subject != issuer) continue;
      if (now < trusted.valid_from || now > trusted.valid_until) {
        return "the trusted certificate of " + issuer.substr(0, kNameShownMax) +
               " has expired, or is not valid yet";
      }
      namesake = "; the trusted certificate of " + issuer.substr(0, kNameShownMax) +
                 " has not signed its chain";
    }
  }
  const std::string issuer = java_name(X509_get_issuer_name(X509_STORE_CTX_get0_cert(check)));
  return "its issuer " + issuer.substr(0, kNameShownMax) + " is not trusted here" + namesake +
         (state.no_trust.empty() ? "" : ": " + state.no_trust);
}

std::string why_refused(X509_STORE_CTX* check, const OpenSslContext::State& state) {
  const int error = X509_STORE_CTX_get_error(check);
  const std::string text = X509_verify_cert_error_string(error);
  switch (error) {
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return text + ": " + listed_names(describe_certificate(X509_STORE_CTX_get0_cert(check)));
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
      return why_untrusted(check, state);
    case X509_V_ERR_INVALID_PURPOSE:
      return std::string("a key usage in its chain lacks digitalSignature or ") +
             (state.role == rt::TlsRole::kServer ? "clientAuth" : "serverAuth");
    default:
      return text;
  }
}

// What OpenSSL lets pass and Java does not.
std::string why_java_refuses(X509_STORE_CTX* check) {
  const STACK_OF(X509)* chain = X509_STORE_CTX_get0_chain(check);
  // A certificate that is itself in the trust store is taken for what it is.
  if (X509_STORE_CTX_get_num_untrusted(check) == 0 || sk_X509_num(chain) < 2) return {};
  if ((X509_get_key_usage(sk_X509_value(chain, 0)) & KU_DIGITAL_SIGNATURE) == 0) {
    return "its key usage lacks digitalSignature";
  }
  X509* anchor = sk_X509_value(chain, sk_X509_num(chain) - 1);
  if ((X509_get_extension_flags(anchor) & (EXFLAG_CA | EXFLAG_V1)) == 0) {
    return "the trusted certificate that signed it is no authority: it lacks CA:TRUE";
  }
  return {};
}

}  // namespace

void trust_certificates(OpenSslContext::State& state, const KeyStore& store) {
  SSL_CTX* context = state.context.get();
  // Their names tell a client which of its certificates to show; many would not fit a message.
  constexpr std::size_t kNamedAuthoritiesMax = 64;
  const bool named =
      state.role == rt::TlsRole::kServer && store.certificates.size() <= kNamedAuthoritiesMax;
  X509_STORE* anchors = SSL_CTX_get_cert_store(context);
  for (const OwnedCertificate& certificate : store.certificates) {
    X509_STORE_add_cert(anchors, certificate.get());
    if (named) SSL_CTX_add_client_CA(context, certificate.get());
    state.facts.trusted.push_back(describe_certificate(certificate.get()));
  }
  // As in Java, every certificate of the store is an anchor, also one that is not a root.
  X509_STORE_set_flags(anchors, X509_V_FLAG_PARTIAL_CHAIN);
  // It costs a handshake one more signature, and a lone certificate hides no other.
  if (store.certificates.size() > 1) X509_STORE_set_check_issued(anchors, is_usable_issuer);
}

void trust_system(OpenSslContext::State& state) {
  SSL_CTX* context = state.context.get();
  const auto found = [context] {
    return sk_X509_OBJECT_num(X509_STORE_get0_objects(SSL_CTX_get_cert_store(context))) > 0;
  };
  // These are SSL_CERT_FILE and SSL_CERT_DIR, else the paths of the system that built the library.
  SSL_CTX_set_default_verify_paths(context);
  for (const char* bundle :
       {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/ca-bundle.pem",
        "/etc/ssl/cert.pem"}) {
    if (!found()) SSL_CTX_load_verify_file(context, bundle);
  }
  if (found()) return;
  state.no_trust =
      "no trust store is set, and this system has no bundle of authorities, such as "
      "/etc/ssl/certs/ca-certificates.crt; install ca-certificates, or set ssl.truststore.location "
      "(--tls-ca for a command)";
  state.facts.warnings.push_back(state.no_trust);
}

std::string objection_to(X509_STORE_CTX* check, bool accepted, const OpenSslContext::State& state) {
  if (accepted && X509_STORE_CTX_get_error_depth(check) > 0) return {};
  const std::string why = accepted ? why_java_refuses(check) : why_refused(check, state);
  if (why.empty()) return {};
  if (accepted) X509_STORE_CTX_set_error(check, X509_V_ERR_INVALID_PURPOSE);
  const std::string subject = java_name(X509_get_subject_name(X509_STORE_CTX_get0_cert(check)));
  return (subject.empty() ? "a certificate without a subject"
                          : "the certificate of " + subject.substr(0, kNameShownMax)) +
         " is refused: " + why;
}

}  // namespace moldau::io::internal
