#include "io/internal/tls_session.h"

#include <algorithm>
#include <array>
#include <cstring>

#include <openssl/x509v3.h>

#include "io/internal/certificate.h"
#include "io/internal/tls_trust.h"
#include "rt/net.h"

namespace moldau::io::internal {
namespace {

std::string_view advice_for_alert(int alert) {
  switch (alert) {
    case SSL_AD_CERTIFICATE_REQUIRED:
      return "; it wants a client certificate";
    case SSL_AD_UNKNOWN_CA:
      return "; its trust store lacks the issuer of this side's certificate";
    case SSL_AD_BAD_CERTIFICATE:
    case SSL_AD_CERTIFICATE_UNKNOWN:
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
      return "; it does not trust this side's certificate, or expects another name in it";
    case SSL_AD_PROTOCOL_VERSION:
      return "; compare ssl.enabled.protocols of both sides";
    case SSL_AD_HANDSHAKE_FAILURE:
      return "; it shares no cipher suite with this side, or wants a client certificate";
    default:
      return {};
  }
}

}  // namespace

const BIO_METHOD* TlsSession::buffers() {
  static const BIO_METHOD* const kMethod = [] {
    BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "buffers");
    ASSERT(method != nullptr);
    BIO_meth_set_read_ex(method, [](BIO* bio, char* into, std::size_t room, std::size_t* count) {
      auto& session = *static_cast<TlsSession*>(BIO_get_data(bio));
      const base::Bytes rest = session.in.span().subspan(session.in_taken);
      *count = std::min(room, rest.size());
      BIO_clear_retry_flags(bio);
      if (*count == 0) {
        session.starved_ = true;
        BIO_set_retry_read(bio);
        return 0;
      }
      std::memcpy(into, rest.data(), *count);
      session.in_taken += *count;
      return 1;
    });
    BIO_meth_set_write_ex(
        method, [](BIO* bio, const char* bytes, std::size_t size, std::size_t* count) {
          static_cast<TlsSession*>(BIO_get_data(bio))->out.append(base::as_bytes({bytes, size}));
          *count = size;
          return 1;
        });
    BIO_meth_set_ctrl(
        method, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return method;
  }();
  return kMethod;
}

int TlsSession::note_refusal(int accepted, X509_STORE_CTX* check) {
  const auto* ssl =
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx()));
  auto& session = *static_cast<TlsSession*>(BIO_get_data(SSL_get_rbio(ssl)));
  session.refusal_ = objection_to(check, accepted == 1, *session.state_);
  return accepted == 1 && session.refusal_.empty() ? 1 : 0;
}

bool TlsSession::open(const OpenSslContext::State& state, const std::string& host) {
  ssl_.reset(SSL_new(state.context.get()));
  BIO* bio = ssl_ ? BIO_new(buffers()) : nullptr;
  if (bio == nullptr) return false;
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_.get(), bio, bio);
  SSL_set_verify(ssl_.get(), SSL_get_verify_mode(ssl_.get()), note_refusal);
  if (state.role == rt::TlsRole::kServer) {
    SSL_set_accept_state(ssl_.get());
    return true;
  }
  SSL_set_connect_state(ssl_.get());
  std::array<std::byte, 16> raw{};
  const bool numeric = rt::parse_address(host, raw).has_value();
  std::string name = host.ends_with('.') ? host.substr(0, host.size() - 1) : host;
  if (!numeric && !name.empty()) {
    SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
  }
  if (!state.check_host) return true;
  X509_VERIFY_PARAM* wanted = SSL_get0_param(ssl_.get());
  if (numeric) return X509_VERIFY_PARAM_set1_ip_asc(wanted, host.c_str()) == 1;
  // An empty name would turn the check off, and a leading dot would match every host below it.
  return !name.empty() && !name.starts_with('.') &&
         X509_VERIFY_PARAM_set1_host(wanted, name.data(), name.size()) == 1;
}

TlsSession::Progress TlsSession::shake_hands(const OpenSslContext::State& state,
                                             const std::string& host) {
  ERR_clear_error();
  state_ = &state;
  if (!ssl_ && !open(state, host)) {
    peer.failure = "cannot begin TLS with the host \"" + host + "\": " + take_openssl_error();
    return Progress::kFailed;
  }
  starved_ = false;
  if (SSL_do_handshake(ssl_.get()) != 1) return why_not();
  learn_peer();
  return Progress::kDone;
}

void TlsSession::learn_peer() {
  peer.version = SSL_get_version(ssl_.get());
  peer.cipher = SSL_CIPHER_standard_name(SSL_get_current_cipher(ssl_.get()));
  if (const char* name = SSL_get_servername(ssl_.get(), TLSEXT_NAMETYPE_host_name)) {
    peer.server_name = name;
  }
  const STACK_OF(X509)* chain = SSL_get0_verified_chain(ssl_.get());
  if (chain != nullptr && sk_X509_num(chain) > 0) {
    peer.subject = java_name(X509_get_subject_name(sk_X509_value(chain, 0)));
  }
}

// Not by SSL_get_error(), which wants the thread's queue of errors emptied before each record.
TlsSession::Progress TlsSession::why_not() {
  if (starved_) return Progress::kStarved;
  const bool goodbye = (SSL_get_shutdown(ssl_.get()) & SSL_RECEIVED_SHUTDOWN) != 0 &&
                       ERR_GET_LIB(ERR_peek_last_error()) != ERR_LIB_SSL;
  if (!goodbye) peer.failure = explain_failure();
  ERR_clear_error();
  return goodbye ? Progress::kEnded : Progress::kFailed;
}

std::string TlsSession::explain_failure() const {
  if (!refusal_.empty()) return refusal_;
  const unsigned long error = ERR_peek_last_error();
  const int reason = ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0;
  if (reason >= SSL_AD_REASON_OFFSET && reason < SSL_AD_REASON_OFFSET + 256) {
    const int alert = reason - SSL_AD_REASON_OFFSET;
    const std::string name = alert == SSL_AD_CERTIFICATE_REQUIRED
                                 ? "certificate required"
                                 : SSL_alert_desc_string_long(alert);
    return "the peer ended TLS with the alert \"" + name + "\"" +
           std::string(advice_for_alert(alert));
  }
  switch (reason) {
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return "the client has shown no certificate, and ssl.client.auth is required";
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_VERSION_TOO_LOW:
      return "the peer has no version of TLS that is enabled here (ssl.enabled.protocols)";
    case SSL_R_NO_SHARED_CIPHER:
      return "the peer has no cipher suite that is enabled here (ssl.cipher.suites)";
    default:
      const char* text = ERR_reason_error_string(error);
      return text == nullptr ? "TLS failed" : text;
  }
}

TlsSession::Progress TlsSession::read(base::MutableBytes into, std::size_t& count) {
  starved_ = false;
  std::size_t got = 0;
  if (into.empty()) {
    std::byte next{};
    return SSL_peek_ex(ssl_.get(), &next, 1, &got) == 1 ? Progress::kDone : why_not();
  }
  while (count < into.size()) {
    if (SSL_read_ex(ssl_.get(), &into[count], into.size() - count, &got) != 1) return why_not();
    count += got;
  }
  return Progress::kDone;
}

bool TlsSession::write(base::Bytes bytes) {
  std::size_t written = 0;
  if (SSL_write_ex(ssl_.get(), bytes.data(), bytes.size(), &written) == 1) return true;
  ERR_clear_error();
  return false;
}

void TlsSession::say_goodbye() {
  if (SSL_shutdown(ssl_.get()) < 0) ERR_clear_error();
}

}  // namespace moldau::io::internal
