#include "io/certificates.h"

#include <algorithm>
#include <array>

#include <openssl/bn.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include "base/result.h"
#include "base/text.h"
#include "io/internal/key_store.h"
#include "io/internal/tls_context.h"
#include "rt/net.h"

namespace moldau::io {
namespace {

using internal::Owned;
using CertificateExtensions = std::vector<std::pair<int, std::string>>;

std::expected<std::string, std::string> as_alternative_names(
    const std::vector<std::string>& hosts) {
  std::string names;
  for (const std::string& host : hosts) {
    std::array<std::byte, 16> raw{};
    const bool numeric = rt::parse_address(host, raw).has_value();
    const bool name = !host.empty() && std::ranges::all_of(host, [](char c) {
      return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
             std::string_view("-._*").contains(c);
    });
    if (!numeric && !name) return std::unexpected("\"" + host + "\" is no host name or address");
    base::append_listed(names, (numeric ? "IP:" : "DNS:") + host, ",");
  }
  return names;
}

bool fill_certificate(X509* made, const CertificateOrder& order, EVP_PKEY* key) {
  const Owned<BIGNUM, BN_free> serial(BN_new());
  constexpr int kSerialBits = 127;
  return serial && BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
         BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(made)) != nullptr &&
         X509_set_version(made, X509_VERSION_3) == 1 &&
         // From yesterday on: the clocks of other machines may be behind.
         X509_time_adj_ex(X509_getm_notBefore(made), -1, 0, nullptr) != nullptr &&
         X509_time_adj_ex(X509_getm_notAfter(made), order.days, 0, nullptr) != nullptr &&
         X509_NAME_add_entry_by_NID(X509_get_subject_name(made), NID_commonName, MBSTRING_UTF8,
                                    internal::unsigned_data(order.common_name),
                                    static_cast<int>(order.common_name.size()), -1, 0) == 1 &&
         X509_set_pubkey(made, key) == 1;
}

template <class Write>
std::string written_as_pem(const Write& write) {
  const internal::OwnedBio bio(BIO_new(BIO_s_mem()));
  const bool written = bio != nullptr && write(bio.get()) == 1;
  ASSERT(written);
  char* text = nullptr;
  const long size = BIO_ctrl(bio.get(), BIO_CTRL_INFO, 0, static_cast<void*>(&text));
  return {text, static_cast<std::size_t>(size)};
}

// Without an issuer it signs itself.
std::expected<IssuedCertificate, std::string> make_certificate(const CertificateOrder& order,
                                                               CertificateExtensions extensions,
                                                               X509* issuer, EVP_PKEY* signer) {
  const internal::OwnedKey key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const internal::OwnedCertificate made(X509_new());
  bool well = key && made && fill_certificate(made.get(), order, key.get());
  if (issuer == nullptr) {
    issuer = made.get();
    signer = key.get();
  }
  well = well && X509_set_issuer_name(made.get(), X509_get_subject_name(issuer)) == 1;
  extensions.emplace_back(NID_subject_key_identifier, "hash");
  if (issuer != made.get()) extensions.emplace_back(NID_authority_key_identifier, "keyid");
  for (const auto& [nid, value] : extensions) {
    if (!well) break;
    X509V3_CTX context{};
    X509V3_set_ctx(&context, issuer, made.get(), nullptr, nullptr, 0);
    const Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
        X509V3_EXT_conf_nid(nullptr, &context, nid, value.c_str()));
    well = extension && X509_add_ext(made.get(), extension.get(), -1) == 1;
  }
  if (!well || X509_sign(made.get(), signer, EVP_sha256()) <= 0) {
    return std::unexpected("cannot make a certificate for " + order.common_name + ": " +
                           internal::take_openssl_error());
  }
  return IssuedCertificate{
      .key = written_as_pem([&key](BIO* bio) {
        return PEM_write_bio_PrivateKey(bio, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
      }),
      .certificate =
          written_as_pem([&made](BIO* bio) { return PEM_write_bio_X509(bio, made.get()); })};
}

}  // namespace

std::expected<IssuedCertificate, std::string> make_authority(const CertificateOrder& order) {
  return make_certificate(order,
                          {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                           {NID_key_usage, "critical,keyCertSign,cRLSign"}},
                          nullptr, nullptr);
}

std::expected<IssuedCertificate, std::string> issue_certificate(const IssuedCertificate& authority,
                                                                const CertificateOrder& order) {
  const auto store = internal::read_key_store(authority.key + authority.certificate, {});
  if (!store) return std::unexpected("cannot use the authority: " + store.error());
  if (store->keys.empty() || store->certificates.empty() ||
      X509_check_private_key(store->certificates.front().get(), store->keys.front().key.get()) !=
          1) {
    return std::unexpected("the authority's key and certificate do not belong together");
  }
  CertificateExtensions extensions = {
      {NID_basic_constraints, "critical,CA:FALSE"},
      {NID_key_usage, "critical,digitalSignature"},
      {NID_ext_key_usage, order.hosts.empty() ? "clientAuth" : "serverAuth,clientAuth"}};
  if (!order.hosts.empty()) {
    extensions.emplace_back(NID_subject_alt_name, TRY(as_alternative_names(order.hosts)));
  }
  return make_certificate(order, std::move(extensions), store->certificates.front().get(),
                          store->keys.front().key.get());
}

std::string random_password() {
  constexpr std::string_view kLetters = "abcdefghijkmnpqrstuvwxyz23456789";
  std::array<unsigned char, 32> chance{};
  const int drawn = RAND_bytes(chance.data(), static_cast<int>(chance.size()));
  ASSERT(drawn == 1);
  std::string password;
  for (const unsigned char byte : chance) password += kLetters[byte % kLetters.size()];
  return password;
}

std::expected<rt::TlsContextRef, std::string> load_tls_now(const rt::TlsSettings& settings) {
  return internal::make_tls_context(settings);
}

}  // namespace moldau::io
